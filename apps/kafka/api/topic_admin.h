/* SPDX-License-Identifier: Apache-2.0
 *
 * One change of a topic. A gateway makes one at a time, so that its limits and its reading of the
 * settings hold. Clients send most of them to one gateway, the controller.
 */
#ifndef LEAT_KAFKA_TOPIC_ADMIN_H
#define LEAT_KAFKA_TOPIC_ADMIN_H

#include "api/request.h"
#include "api/settings.h"

struct topic_change {
    struct request *request;
    struct leat_topic_info info;
    struct settings settings;
    bool only_validates;
    const char *message;   /* of a refusal */
    char explanation[512]; /* libleat's */
};

typedef enum kafka_error topic_changer(struct topic_change *change, const void *asked);

/* Waits for its turn and for the catalogue, and runs `changer`. */
enum kafka_error topic_change_run(struct topic_change *change, topic_changer *changer,
                                  const void *asked);
enum kafka_error topic_change_refuse(struct topic_change *change, enum kafka_error error,
                                     const char *message);
/* Fills `info` from a topic that the user may administer. */
enum kafka_error topic_change_select(struct topic_change *change, const char *name);
/* Runs `call`, and returns when every gateway would show the change. */
enum kafka_error topic_change_make(struct topic_change *change, int (*call)(void *change),
                                   bool has_settings);

/* For Metadata. */
enum kafka_error topic_create_default(struct request *request, const char *name);
/* For a request that Leat meets only in part. Logs `text`, if any, and returns NULL. With --strict
 * it returns `text`, as the reason for a refusal. */
const char *topic_change_warn(const struct topic_change *change, const char *text);

#endif
