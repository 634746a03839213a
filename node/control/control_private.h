/* SPDX-License-Identifier: Apache-2.0
 *
 * The control socket's rooms: control.c (the socket, the loop, who comes and goes),
 * control_serve.c (one request, its command, its reply).
 *
 * A connection's states, all moves on the control thread:
 *
 *   FREE -> IDLE       accepted
 *   IDLE -> BUSY       a request went to the worker as a command
 *   BUSY -> IDLE       the worker is done; the reply is sent
 *   IDLE -> LEAVING    hung up, broke the protocol, too slow, or the node stops
 *   LEAVING -> FREE    the worker is done with its rings, if it had any; all is given back
 *
 * A connection that hangs up while BUSY leaves when the worker is done: what a command points to
 * is never taken away under it.
 */
#ifndef LEAT_NODE_CONTROL_PRIVATE_H
#define LEAT_NODE_CONTROL_PRIVATE_H

#include <sys/uio.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/local/control.h"
#include "control.h"
#include "dataplane/port.h"
#include "left.h"
#include "logger.h"
#include "rings.h"
#include "segments.h"

#define CONTROL_CONNECTIONS_MAX         256u
#define CONTROL_LINE_BYTES              1024u
#define CONTROL_WARNING_NS              10000000000ull /* apart: refused clients retry at once */
#define CONTROL_CONNECTIONS_PER_UID_MAX 64u            /* others than the node's user and root */
#define CONTROL_CONNECTIONS_KEPT        16u            /* for these two */
#define CONTROL_STRANGERS_MAX           16u /* connections of all who may not attach, together */
#define CONTROL_RING_BYTES_PER_UID_MAX  (4ull << 30)   /* default rings for every connection */
#define CONTROL_IDLE_NS                 10000000000ull /* without rings and without a request */
#define CONTROL_STOP_NS                 5000000000ull  /* for the worker to let go of all rings */

#define CONTROL_LISTENERS_MAX         256u
#define CONTROL_LISTENERS_PER_UID_MAX 32u /* others than the node's user and root */
#define CONTROL_LISTENERS_KEPT        32u /* for these two */

struct channel_listener {
    int descriptor;
    uint32_t log_id;
    uint64_t id, turn; /* listener_clock when it was added, and when it was last chosen */
    struct node_user user;
};

struct reply {
    int error;
    uint64_t position, offset;
    const char *text;
    uint32_t text_bytes;
    int descriptors[2];
    uint32_t descriptor_count;
};

enum control_state { CONTROL_FREE, CONTROL_IDLE, CONTROL_BUSY, CONTROL_LEAVING };

/* The user for whom a gateway acts. */
struct audit_actor {
    bool is_set;
    uint32_t uid;
    char login[48];
};

struct control_connection {
    enum control_state state;
    int descriptor;
    struct node_user user;
    pid_t pid;
    union leat_control_packet request; /* being served; kept for the audit log */
    struct audit_actor actor;
    bool allowed;    /* may attach: what then, the logs say */
    bool is_reserve; /* it is none of `connections`, and so cannot be a client or a keeper */
    bool hung_up;    /* leaves when it is no longer BUSY */
    bool attached;   /* the worker has the rings */
    bool queued;     /* `command` is in the worker's queue */
    uint64_t heard_ns;
    uint64_t ring_memory_bytes;
    struct node_rings *rings;
    int client_region;                /* or its extension, until sealed; -1 */
    int client_doorbell;              /* until sent; -1 */
    int watched[LEFT_REGIONS];        /* of the rings' regions; -1: none (left.h) */
    uint16_t kind;                    /* of the request being served */
    uint32_t worker;                  /* that has, or will have, the rings */
    struct node_catalogue *catalogue; /* LOGS: being filled */
    struct node_status *status;       /* STATUS: being filled, worker by worker */
    bool status_is_view;              /* it is the cluster view */
    bool is_held;                     /* its command is done, and the reply waits for a segment */
    bool is_keeper, awaits_order;     /* SUPPLY */
    struct cached_segment *supplies;  /* its order; NULL: none */
    struct channel_listener chosen;   /* CONNECT: a copy, whose user the worker reads */
    uint32_t full_listeners;          /* CONNECT: that had no room */
    struct node_command command;
    char line[CONTROL_LINE_BYTES]; /* what the command says of its end */
};

#define AUDIT_BUDGETS 16u

/* Limits the audit lines about one user's failed requests. */
struct audit_budget {
    uint32_t uid;
    uint64_t spent_until_ns;
    uint64_t suppressed;
};

struct control_audit {
    struct leat_spool *spool;        /* of log.audit; NULL: none */
    struct node_logger *_Atomic out; /* takes the lines otherwise; NULL: nothing does */
    uint64_t reported_ns;
    struct audit_budget budgets[AUDIT_BUDGETS];
};

struct node_control {
    const struct leat_config *config;
    struct leat_uuid instance;
    struct node_commands *queues[LEAT_WORKERS_MAX];
    int listener;
    int wake; /* eventfd: node_control_stop */
    uint64_t socket_device, socket_inode;
    pthread_mutex_t socket_lock; /* for the socket's file: node_control_stop removes it */
    bool socket_ended;           /* the file is removed for good */
    bool socket_warned;          /* that the file cannot be created again */
    uint32_t catalogue_rows;     /* of the last copy: about what the next one needs */
    uint64_t socket_checked_ns;
    uint64_t accept_again_ns; /* accept(2) had no descriptor: the listener rests until then */
    uint64_t limit_quiet_ns;  /* no warning about the limit of open files until then */
    uint64_t old_quiet_ns;    /* likewise, about an old library */
    void (*_Atomic warn)(void *context, const char *line); /* NULL: warnings are dropped */
    void *warn_context;
    char socket[LEAT_CONFIG_TEXT_BYTES];
    pthread_t thread;
    bool stopping;
    bool is_drill; /* SB10: by the key or the file `drill`, at the start */
    uint64_t now_ns;

    /* counters, shown in the status */
    uint64_t accepted;
    uint64_t refused_full;
    uint64_t refused_user;
    uint64_t refused_requests; /* size, magic, version, kind, rights, bounds */
    uint64_t dropped_slow;
    uint64_t refused_open_files;
    uint64_t catalogue_reads; /* copies of the catalogue and cluster views that were sent */

    uint64_t view_digest, view_version; /* of the last cluster view that anyone asked for */

    struct control_audit audit;
    struct node_left left;
    struct segment_cache segments;
    uint64_t listener_clock;
    uint32_t listener_count;
    struct channel_listener listeners[CONTROL_LISTENERS_MAX];
    uint32_t connections_high; /* those from here on are free */
    struct control_connection connections[CONTROL_CONNECTIONS_MAX];
};

static inline void control_warn(struct node_control *control, const char *line)
{
    void (*warn)(void *, const char *) = atomic_load(&control->warn);
    if (warn)
        warn(control->warn_context, line);
}

/* audit.c */
int audit_open(struct node_control *control, char *error, unsigned error_bytes);
void audit_close(struct node_control *control);
/* The connection's request has ended. `result` is the reply's position. */
void audit_request(struct node_control *control, const struct control_connection *connection,
                   int error, uint64_t result);
/* Reports the appends that the workers refused since the last call. */
/* Serves LEAT_CONTROL_ACTOR of an operator. */
void audit_actor(struct node_control *control, struct control_connection *connection);
void audit_appends(struct node_control *control, struct control_connection *connection);
/* Reports suppressed lines, once a second. */
void audit_tick(struct node_control *control, bool is_last);

/* control_socket.c: the listening socket and its file. */
int socket_open(struct node_control *control, char *error, unsigned error_bytes);
/* Once a second: creates the socket again if its file was removed. */
void socket_check(struct node_control *control);
/* Removes the file for good, unless it is another's by now. Any thread. */
void socket_remove(struct node_control *control);

/* control_limit.c: are there descriptors for it? A refusal is counted and logged. */
bool limit_allows_connection(struct node_control *control, bool operates);
bool limit_allows_rings(struct node_control *control);
bool limit_allows_extension(struct node_control *control);
bool limit_allows_listener(struct node_control *control);
/* For so many connections that are not counted. This one refuses nothing. */
bool limit_has_room(const struct node_control *control, uint32_t connections);
void limit_accept_failed(struct node_control *control, int reason);
/* Is one of `connections` left for this user? */
bool limit_has_place(const struct node_control *control, const struct node_user *user,
                     bool allowed);
/* This user gets none until a client leaves. */
bool limit_is_reached(const struct node_control *control, const struct node_user *user);

/* control_cut.c: makes the connection BUSY unless it fails; sets the results of a done command. */
int control_cut_begin(struct node_control *control, struct control_connection *connection);
void control_cut_end(struct node_command *command);

/* control_memfd.c: a descriptor of the parts, or -1. */
int control_memfd(const struct iovec *parts, unsigned count);
/* A reader's descriptor must not open the file for writing, whatever the worker duplicated. */
int control_read_only(int descriptor);

/* control_serve.c: reads one request and answers it or hands it to the worker. False: hang up. */
bool serve_request(struct node_control *control, struct control_connection *connection);

/* control_serve.c: gives a keeper its next order, if there is one. False: hang up. */
bool serve_order(struct node_control *control, struct control_connection *connection);
/* control_serve.c: the worker is done with a BUSY connection's command. False: hang up. */
bool serve_done(struct node_control *control, struct control_connection *connection);

/* control_serve.c: neither waits. The first returns 0 or an errno. False: hang up. */
int reply_send_to(const struct node_control *control, int socket, uint16_t kind,
                  const struct reply *reply);
bool reply_send(struct node_control *control, struct control_connection *connection,
                const struct reply *reply);
/* control_serve.c: the second also counts the refusal, and audits LEAT_EPERM. False: hang up. */
bool reply_error(struct node_control *control, struct control_connection *connection, int error,
                 const char *text);
bool reply_refusal(struct node_control *control, struct control_connection *connection, int error,
                   const char *text);

/* control_channels.c: serve_request() and serve_done() for LISTEN and CONNECT. */
bool channel_serve(struct node_control *control, struct control_connection *connection);
bool channel_done(struct node_control *control, struct control_connection *connection);
/* Drops the listeners that have hung up, or all if the node stops. */
void channels_prune(struct node_control *control);

/* control_serve.c: refuses a library that cannot read the floor (FL4). */
bool reply_old_library(struct node_control *control, struct control_connection *connection);

/* control_rings.c: an ATTACH request, and one enum leat_extension_step. False: hang up. */
bool serve_attach(struct node_control *control, struct control_connection *connection,
                  const struct leat_control_request *request);
bool serve_extension(struct node_control *control, struct control_connection *connection,
                     const struct leat_control_request *request);

#endif
