/* SPDX-License-Identifier: Apache-2.0
 *
 * The row of a standby site. The main site stores nothing about one, so it comes from the metrics
 * of a follower. See top.h.
 */
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/system/now.h"
#include "top/top.h"

#define ANSWER_NS    (CLI_SECOND_NS * 3 / 4) /* well below the time in which a view gives up */
#define ANSWER_BYTES 16384u
#define FIGURE_MAX   1e18

static bool is_ready(int descriptor, short events, uint64_t deadline_ns)
{
    uint64_t now_ns = leat_now_ns(CLOCK_MONOTONIC);
    return now_ns < deadline_ns && poll(&(struct pollfd){.fd = descriptor, .events = events}, 1,
                                        (int)((deadline_ns - now_ns) / 1000000)) > 0;
}

/* Leaves what has arrived in time. */
static void metrics_get(const struct sockaddr_storage *address, char text[ANSWER_BYTES])
{
    static const char request[] = "GET /metrics HTTP/1.0\r\n\r\n";
    uint64_t deadline_ns = leat_now_ns(CLOCK_MONOTONIC) + ANSWER_NS;
    size_t length = 0;
    text[0] = 0;
    int descriptor = socket(address->ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (descriptor < 0)
        return;
    /* NOLINTNEXTLINE(bugprone-unused-return-value): send tells */
    (void)connect(descriptor, (const struct sockaddr *)address, sizeof(*address));
    ssize_t bytes = is_ready(descriptor, POLLOUT, deadline_ns)
                        ? send(descriptor, request, sizeof(request) - 1, MSG_NOSIGNAL)
                        : 0;
    while (bytes > 0 && is_ready(descriptor, POLLIN, deadline_ns)) {
        bytes = recv(descriptor, text + length, ANSWER_BYTES - 1 - length, 0);
        length += bytes > 0 ? (size_t)bytes : 0;
    }
    text[length] = 0;
    close(descriptor);
}

/* Negative: the text has no whole line with this metric. */
static double metric_of(const char *text, const char *name)
{
    char start[64];
    char *end = NULL;
    int length = snprintf(start, sizeof(start), "\nleat_standby_%s ", name);
    const char *line = strstr(text, start);
    double value = line ? strtod(line + length, &end) : -1;
    return line && *end == '\n' && value < FIGURE_MAX ? value : -1;
}

void top_standby_add(cJSON *snapshot, const struct sockaddr_storage *address)
{
    char text[ANSWER_BYTES];
    char line[TOP_LINE_BYTES] = "no follower answers at the address of --standby";
    char age[32];
    char size[32];
    metrics_get(address, text);
    double seconds = metric_of(text, "cut_age_seconds");
    double bytes = metric_of(text, "stored_bytes");
    const char *state = seconds < 0 || bytes < 0                       ? "down"
                        : metric_of(text, "has_cut") != 1              ? "empty"
                        : metric_of(text, "damaged") != 0              ? "damaged"
                        : metric_of(text, "fault{fault=\"old\"}") == 1 ? "behind"
                        : metric_of(text, "ready") != 1                ? "unfit"
                                                                       : "ok";
    cJSON *row = cJSON_AddObjectToObject(snapshot, "standby");
    cJSON_AddStringToObject(row, "state", state);
    if (strcmp(state, "empty") == 0) {
        (void)snprintf(line, sizeof(line), "no cut is stored yet");
    } else if (strcmp(state, "down") != 0) {
        uint64_t age_ns = (uint64_t)(seconds < FIGURE_MAX / 1e9 ? seconds * 1e9 : FIGURE_MAX);
        cli_add_number(row, "cut_age_ns", age_ns);
        cli_add_number(row, "stored_bytes", (uint64_t)bytes);
        (void)snprintf(line, sizeof(line), "the cut is %s old, and has %s%s",
                       cli_about_ns(age_ns, age), cli_about_bytes((uint64_t)bytes, size),
                       strcmp(state, "damaged") == 0 ? ", but is damaged"
                       : strcmp(state, "unfit") == 0
                           ? ", but that host is not ready: run leat standby status there"
                           : "");
    }
    cJSON_AddStringToObject(row, "text", line);
    if (strcmp(state, "ok") == 0)
        return;
    cJSON *problem = cJSON_CreateObject();
    cJSON_AddStringToObject(problem, "problem", "standby");
    cJSON_AddStringToObject(problem, "text", line);
    cJSON_AddItemToArray(cJSON_GetObjectItemCaseSensitive(snapshot, "problems"), problem);
}
