/* SPDX-License-Identifier: Apache-2.0
 *
 * The command line of logbench: what may be said, and what of it each command uses.
 */
#include "options.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/text/arguments.h"
#include "call.h"
#include "dataplane/port.h"
#include "leat/server.h"
#include "members.h"
#include "option_values.h"
#include "standard.h"

#define SUSTAIN_SECONDS 30
#define OPEN_IN_FLIGHT  1024u
#define OPEN_CALLS      4096u       /* in flight in all sessions, if that leaves each at least 16 */
#define OPEN_BYTES      (16u << 20) /* of payloads in flight */

enum option_code {
    OPTION_LOCAL,
    OPTION_ATTACH,
    OPTION_TARGET,
    OPTION_NET,
    OPTION_PROFILE,
    OPTION_IDLE,
    OPTION_PACE,
    OPTION_FAULT,
    OPTION_RUNS,
    OPTION_IDLE_LOGS,
    OPTION_KEYS,
    OPTION_READERS,
    OPTION_ACK,
    OPTION_SIZE,
    OPTION_IN_FLIGHT,
    OPTION_CLIENTS,
    OPTION_LOGS,
    OPTION_PARTITIONS,
    OPTION_LINGER,
    OPTION_LENGTH,
    OPTION_OVER,
    OPTION_WORKERS,
    OPTION_RATE,
    OPTION_SECONDS,
    OPTION_WARM,
    OPTION_DIRECTORY,
    OPTION_SHARE,
    OPTION_RETAIN,
    OPTION_NODES,
    OPTION_THROTTLE,
    OPTION_MTU,
    OPTION_LOSS,
    OPTION_DELAY,
    OPTION_BOTTLENECK,
    OPTION_FOLLOWER,
    OPTION_NO_LIMITS,
    OPTION_NO_PIN,
    OPTION_ENCRYPT,
    OPTION_REKEY,
    OPTION_SERVICE,
    OPTION_COMMANDS,
    OPTION_HEX,
    OPTION_SESSIONS,
    OPTION_REPLIES,
    OPTION_TIMEOUT,
    OPTION_SPIN,
    OPTION_GATEWAYS,
    OPTION_USER,
    OPTION_PASSWORD_FILE,
    OPTION_TLS,
    OPTION_CA_FILE,
    OPTION_CONFIG,
    OPTION_HDR,
    OPTION_JSON,
    OPTION_HTML,
    OPTION_QUIET,
    OPTION_HELP,
    OPTION_COUNT,
};

static struct arguments typed;
static bool wants_help;

static const char *const faults[] = {"kill", "pause", "transfer", NULL};
static const char *const overs[] = {"logs", "nodes", "clients", "length", NULL};
static const char *const profiles[] = {"development", "rack", NULL};
static const char *const rekeys[] = {"1s", "10s", "60s", "600s", NULL};
static const char *const paces[] = {"100us", "250us", "500us", "1ms", "2ms", NULL};
static const char *const idles[] = {"yield", "sleep", "spin", "block", NULL};
static const char *const replies[] = {"logged", "direct", NULL};
static const char *const nets[] = {"memif", "af_packet", "af_xdp", "pci", "udp", NULL};

/* value_store() knows the options that have only a name. */
static const struct setting {
    const char *name;
    double low, high;
    unsigned *amount;
    struct bench_list *list;
    double *seconds;
    const char **text;
    bool *flag;
    uint64_t unit_bytes;      /* of `amount` or `list`; 0: a count */
    const char *const *words; /* for `text`; NULL: any */
} settings[OPTION_COUNT] = {
    [OPTION_LOCAL] = {.name = "local"},
    [OPTION_ATTACH] = {"attach", .text = &typed.options.attach},
    [OPTION_TARGET] = {"target", .text = &typed.options.target},
    [OPTION_NET] = {"net", .text = &typed.options.net, .words = nets},
    [OPTION_PROFILE] = {"profile", .text = &typed.options.profile, .words = profiles},
    [OPTION_IDLE] = {"idle", .text = &typed.options.idle, .words = idles},
    [OPTION_PACE] = {"pace", .text = &typed.options.pace, .words = paces},
    [OPTION_FAULT] = {.name = "fault"},
    [OPTION_RUNS] = {"runs", 1, 100000, .amount = &typed.options.runs},
    [OPTION_IDLE_LOGS] = {"idle-logs", 100, LEAT_LOGS_MAX - 3, .amount = &typed.options.idle_logs},
    [OPTION_KEYS] = {"keys", 1, 1000000000, .amount = &typed.options.keys},
    [OPTION_READERS] = {"readers", 1, BENCH_CLIENTS_MAX, .amount = &typed.options.readers},
    [OPTION_ACK] = {.name = "ack"},
    [OPTION_SIZE] = {"size", 0, 1 << 20, .list = &typed.lists.sizes, .unit_bytes = 1},
    [OPTION_IN_FLIGHT] = {"in-flight", 1, 65536, .list = &typed.lists.in_flights},
    [OPTION_CLIENTS] = {"clients", 1, BENCH_CLIENTS_MAX, .list = &typed.lists.clients},
    [OPTION_LOGS] = {"logs", 1, BENCH_LOGS_MAX, .list = &typed.lists.logs},
    [OPTION_PARTITIONS] = {"partitions", 1, BENCH_LOGS_MAX - 1,
                           .amount = &typed.options.partitions},
    [OPTION_LINGER] = {"linger", 0, 1, .seconds = &typed.options.linger_seconds},
    [OPTION_LENGTH] = {.name = "length"},
    [OPTION_OVER] = {.name = "over"},
    [OPTION_WORKERS] = {"workers", 1, 16, .amount = &typed.options.workers},
    [OPTION_RATE] = {"rate", 1, 1e9, .amount = &typed.options.rate},
    [OPTION_SECONDS] = {"seconds", 0.1, 86400, .seconds = &typed.options.seconds},
    [OPTION_WARM] = {"warm", 0, 3600, .seconds = &typed.options.warm_seconds},
    [OPTION_DIRECTORY] = {"directory", .text = &typed.options.directory},
    [OPTION_SHARE] = {"share", 1, 100, .amount = &typed.options.share},
    [OPTION_RETAIN] = {"retain", 1, 1 << 20, &typed.options.retain_mib, .unit_bytes = 1 << 20},
    [OPTION_NODES] = {"nodes", MEMBERS_FOUNDERS, LEAT_NODES_MAX, .amount = &typed.options.nodes},
    [OPTION_THROTTLE] = {"throttle", 1, 65536, &typed.options.throttle_mib, .unit_bytes = 1 << 20},
    [OPTION_MTU] = {"mtu", LEAT_PORT_MTU_MIN, LEAT_PORT_MTU_MAX,
                    .amount = &typed.options.mtu_bytes},
    [OPTION_LOSS] = {.name = "loss"},
    [OPTION_DELAY] = {"delay", 0, 0.5, .seconds = &typed.options.delay_seconds},
    [OPTION_BOTTLENECK] = {"bottleneck", 1, 400000, .amount = &typed.options.bottleneck_mbit},
    [OPTION_FOLLOWER] = {"follower", .flag = &typed.options.at_follower},
    [OPTION_NO_LIMITS] = {"no-limits", .flag = &typed.options.no_limits},
    [OPTION_NO_PIN] = {"no-pin", .flag = &typed.options.no_pin},
    [OPTION_ENCRYPT] = {"encrypt", .flag = &typed.options.encrypt},
    [OPTION_REKEY] = {"rekey", .text = &typed.options.rekey, .words = rekeys},
    [OPTION_SERVICE] = {"service", .text = &typed.options.call.service},
    [OPTION_COMMANDS] = {"commands", .text = &typed.options.call.commands},
    [OPTION_HEX] = {"hex", .flag = &typed.options.call.is_hex},
    [OPTION_SESSIONS] = {"sessions", 1, CALL_SESSIONS_MAX, .amount = &typed.options.call.sessions},
    [OPTION_REPLIES] = {.name = "replies"},
    [OPTION_TIMEOUT] = {"timeout", 0.01, 3600, .seconds = &typed.options.call.timeout_seconds},
    [OPTION_SPIN] = {"spin", 0, 1, .seconds = &typed.options.call.spin_seconds},
    [OPTION_GATEWAYS] = {"gateways", .text = &typed.options.call.gateways},
    [OPTION_USER] = {"user", .text = &typed.options.call.user},
    [OPTION_PASSWORD_FILE] = {"password-file", .text = &typed.options.call.password_file},
    [OPTION_TLS] = {"tls", .flag = &typed.options.call.has_tls},
    [OPTION_CA_FILE] = {"ca-file", .text = &typed.options.call.ca_file},
    [OPTION_CONFIG] = {"config", .text = &typed.options.config},
    [OPTION_HDR] = {"hdr", .text = &typed.options.hdr},
    [OPTION_JSON] = {"json", .flag = &typed.options.json},
    [OPTION_HTML] = {"html", .text = &typed.options.html},
    [OPTION_QUIET] = {"quiet", .flag = &typed.options.quiet},
    [OPTION_HELP] = {"help", .flag = &wants_help},
};

static const struct leat_alias aliases[] = {{"-h", "help"}, {"--inflight", "in-flight"}, {0}};

#define BIT(code) (1ull << (code))

struct command {
    const char *name;
    bool lists;    /* its options may be lists */
    uint64_t uses; /* BIT(option_code), ...: others are refused, not ignored */
};

int usage_error(const char *what, const char *value)
{
    fprintf(stderr, "logbench: %s%s%s; see logbench --help\n", what, value ? " " : "",
            value ? value : "");
    return 2;
}

static bool value_store(int code, const char *value)
{
    const struct setting *row = &settings[code];
    if (row->amount)
        return parse_amount(value, row->unit_bytes, row->low, row->high, row->amount);
    if (row->list)
        return parse_amounts(value, row->unit_bytes, row->low, row->high, row->list);
    if (row->seconds)
        return parse_seconds(value, row->low, row->high, row->seconds);
    if (row->words)
        return parse_choice(value, row->words, row->text);
    switch (code) {
    case OPTION_LOCAL:
        return parse_nodes(value, &typed.lists.nodes);
    case OPTION_ACK:
        return parse_levels(value, &typed.lists.levels);
    case OPTION_LENGTH:
        return parse_lengths(value, &typed.lists.lengths);
    case OPTION_LOSS:
        return parse_loss(value, &typed.options.loss_percent);
    case OPTION_FAULT:
        typed.options.fault = (enum bench_fault)parse_word(value, faults);
        return (int)typed.options.fault >= 0;
    case OPTION_REPLIES:
        typed.options.call.is_direct = parse_word(value, replies) == 1;
        return parse_word(value, replies) >= 0;
    case OPTION_OVER:
        typed.options.over = parse_word(value, overs);
        return typed.options.over >= 0;
    default:
        return true;
    }
}

/* Returns 0, or 2 after a line. */
static int take_option(int code, const char *value)
{
    char text[320];
    if (value && (typed.given & BIT(code)))
        fprintf(stderr, "logbench: warning: --%s is given more than once; using '%s'\n",
                settings[code].name, value);
    typed.given |= BIT(code);
    if (value && !value_store(code, value)) {
        snprintf(text, sizeof(text), "--%s is '%.100s', expected", settings[code].name, value);
        return usage_error(text, parse_expected());
    }
    typed.options.encrypt |= code == OPTION_REKEY;
    if (code == OPTION_PARTITIONS)
        typed.options.logs = typed.options.partitions;
    return 0;
}

#define USES_HOST (BIT(OPTION_NET) | BIT(OPTION_DIRECTORY) | BIT(OPTION_JSON) | BIT(OPTION_QUIET))
#define USES_NODES                                                                                 \
    (USES_HOST | BIT(OPTION_PROFILE) | BIT(OPTION_IDLE) | BIT(OPTION_PACE) | BIT(OPTION_HTML) |    \
     BIT(OPTION_NO_PIN) | BIT(OPTION_ENCRYPT) | BIT(OPTION_REKEY))
#define USES_SWITCH (BIT(OPTION_LOSS) | BIT(OPTION_DELAY) | BIT(OPTION_BOTTLENECK))
#define USES_APPEND (BIT(OPTION_ACK) | BIT(OPTION_SIZE) | BIT(OPTION_IN_FLIGHT))
#define USES_LOAD                                                                                  \
    (USES_APPEND | BIT(OPTION_CLIENTS) | BIT(OPTION_RATE) | BIT(OPTION_SECONDS) | BIT(OPTION_WARM))
#define USES_MEMBERS (USES_NODES & ~(BIT(OPTION_NET) | BIT(OPTION_HTML)))
#define USES_LOGIN                                                                                 \
    (BIT(OPTION_USER) | BIT(OPTION_PASSWORD_FILE) | BIT(OPTION_TLS) | BIT(OPTION_CA_FILE))
#define USES_CALL                                                                                  \
    (BIT(OPTION_SERVICE) | BIT(OPTION_COMMANDS) | BIT(OPTION_HEX) | BIT(OPTION_SESSIONS) |         \
     BIT(OPTION_REPLIES) | BIT(OPTION_TIMEOUT) | BIT(OPTION_SPIN) | BIT(OPTION_GATEWAYS) |         \
     USES_LOGIN)
/* A running node is as it is. */
#define NOT_ATTACHED                                                                               \
    (BIT(OPTION_LOCAL) | BIT(OPTION_PROFILE) | BIT(OPTION_IDLE) | BIT(OPTION_PACE) |               \
     BIT(OPTION_WORKERS) | BIT(OPTION_NO_PIN) | BIT(OPTION_LOGS) | BIT(OPTION_ENCRYPT) |           \
     BIT(OPTION_REKEY) | USES_SWITCH | BIT(OPTION_FOLLOWER))

static const struct command commands[] = {
    [COMMAND_LIMITS] = {"limits", false, USES_HOST | BIT(OPTION_LOCAL) | BIT(OPTION_SIZE)},
    [COMMAND_APPEND] = {"append", false,
                        USES_NODES | USES_LOAD | BIT(OPTION_LOCAL) | BIT(OPTION_ATTACH) |
                            BIT(OPTION_WORKERS) | BIT(OPTION_LOGS) | BIT(OPTION_NO_LIMITS) |
                            USES_SWITCH | BIT(OPTION_FOLLOWER) | BIT(OPTION_PARTITIONS) |
                            BIT(OPTION_LINGER) | BIT(OPTION_HDR) | BIT(OPTION_TARGET)},
    [COMMAND_TAIL] = {"tail", false,
                      USES_NODES | USES_LOAD | BIT(OPTION_LOCAL) | BIT(OPTION_ATTACH) |
                          BIT(OPTION_WORKERS) | BIT(OPTION_READERS) | BIT(OPTION_TARGET)},
    [COMMAND_FAILOVER] = {"failover", false,
                          USES_NODES | USES_APPEND | BIT(OPTION_LOCAL) | BIT(OPTION_WORKERS) |
                              BIT(OPTION_FAULT) | BIT(OPTION_RUNS)},
    [COMMAND_BREAKDOWN] = {"breakdown", false, USES_NODES | USES_LOAD | BIT(OPTION_LOCAL)},
    [COMMAND_SUSTAIN] = {"sustain", false,
                         USES_NODES | USES_LOAD | BIT(OPTION_LOCAL) | BIT(OPTION_SHARE) |
                             BIT(OPTION_RETAIN) | BIT(OPTION_WORKERS) | BIT(OPTION_NO_LIMITS)},
    [COMMAND_SWEEP] = {"sweep", true,
                       USES_NODES | USES_LOAD | BIT(OPTION_LOCAL) | BIT(OPTION_WORKERS) |
                           BIT(OPTION_LOGS) | BIT(OPTION_NO_LIMITS)},
    [COMMAND_SCALE] = {"scale", false,
                       USES_NODES | USES_LOAD | BIT(OPTION_WORKERS) | BIT(OPTION_OVER) |
                           BIT(OPTION_LENGTH) | BIT(OPTION_NO_LIMITS)},
    [COMMAND_TXN] = {"txn", false,
                     (USES_NODES & ~BIT(OPTION_HTML)) | BIT(OPTION_LOCAL) | BIT(OPTION_SIZE) |
                         BIT(OPTION_IN_FLIGHT) | BIT(OPTION_SECONDS) | BIT(OPTION_WARM) |
                         BIT(OPTION_WORKERS) | BIT(OPTION_RUNS)},
    [COMMAND_TOPICS] = {"topics", false,
                        (USES_NODES & ~BIT(OPTION_HTML)) | BIT(OPTION_LOCAL) | BIT(OPTION_SIZE) |
                            BIT(OPTION_IN_FLIGHT) | BIT(OPTION_SECONDS) | BIT(OPTION_WARM) |
                            BIT(OPTION_KEYS) | BIT(OPTION_RUNS)},
    [COMMAND_REPORT] = {"report", false,
                        USES_HOST | BIT(OPTION_ATTACH) | BIT(OPTION_HTML) | BIT(OPTION_SECONDS) |
                            BIT(OPTION_WARM) | BIT(OPTION_NO_LIMITS) | BIT(OPTION_CONFIG)},
    [COMMAND_CALL] = {"call", false,
                      (USES_NODES & ~BIT(OPTION_NO_PIN)) | (USES_LOAD & ~BIT(OPTION_ACK)) |
                          USES_CALL | BIT(OPTION_LOCAL) | BIT(OPTION_ATTACH) | BIT(OPTION_WORKERS) |
                          BIT(OPTION_HDR)},
    [COMMAND_ECHO] = {"echo", false, BIT(OPTION_ATTACH) | BIT(OPTION_SPIN) | BIT(OPTION_QUIET)},
    [COMMAND_COMPARE] = {"compare", false, BIT(OPTION_JSON)},
    [COMMAND_GROW] = {"grow", false,
                      USES_MEMBERS | USES_LOAD | BIT(OPTION_NODES) | BIT(OPTION_RUNS) |
                          BIT(OPTION_WORKERS)},
    [COMMAND_IDLE] = {"idle", false,
                      USES_MEMBERS | BIT(OPTION_NODES) | BIT(OPTION_LOGS) | BIT(OPTION_SECONDS) |
                          BIT(OPTION_WORKERS)},
    [COMMAND_REBUILD] = {"rebuild", false,
                         USES_MEMBERS | USES_LOAD | BIT(OPTION_LENGTH) | BIT(OPTION_THROTTLE) |
                             BIT(OPTION_MTU) | BIT(OPTION_RUNS)},
    [COMMAND_CACHE] = {"cache", false, USES_MEMBERS | BIT(OPTION_LENGTH) | BIT(OPTION_MTU)},
    [COMMAND_TIER] = {"tier", false,
                      USES_MEMBERS | USES_LOAD | BIT(OPTION_LENGTH) | BIT(OPTION_RUNS)},
    [COMMAND_MANY] = {"many", false,
                      USES_MEMBERS | USES_LOAD | BIT(OPTION_IDLE_LOGS) | BIT(OPTION_RUNS)},
    [COMMAND_MOVE] = {"move", false, USES_MEMBERS | USES_APPEND | BIT(OPTION_RUNS)},
};

/* Says which of the options that were given is not used; 0: each is. */
static int refuse_unused(const struct arguments *arguments)
{
    const struct bench_options *options = &arguments->options;
    const struct command *command = &commands[arguments->command];
    const char *what = command->name;
    uint64_t unused = arguments->given & ~command->uses;
    if (unused == 0 && options->attach) {
        unused = arguments->given & NOT_ATTACHED;
        what = "a node that runs already (--attach)";
    } else if (unused == 0 && options->call.gateways) {
        unused = arguments->given & (NOT_ATTACHED | BIT(OPTION_NET));
        what = "a cluster behind --gateways";
    } else if (unused == 0 && options->over >= 0 && options->over != BENCH_OVER_LENGTH) {
        unused = arguments->given & BIT(OPTION_LENGTH);
        what = "scale --over another thing";
    }
    if (unused == 0 && arguments->command == COMMAND_SCALE && options->over != BENCH_OVER_LENGTH) {
        unused = arguments->given & BIT(OPTION_CLIENTS);
        what = "scale but with --over length";
    }
    if (unused == 0) {
        unused = arguments->given & BIT(options->partitions ? OPTION_LOGS : OPTION_LINGER);
        what = options->partitions ? "a topic (--partitions)" : "a run without --partitions";
    }
    if (unused == 0)
        return 0;
    char text[64];
    snprintf(text, sizeof(text), "--%s is not for", settings[__builtin_ctzll(unused)].name);
    return usage_error(text, what);
}

/* Of the open loop: what is offered is not to wait for a place. */
static uint32_t open_window(uint32_t size_bytes)
{
    uint32_t fits = OPEN_BYTES / (size_bytes + 1);
    return fits > OPEN_IN_FLIGHT ? OPEN_IN_FLIGHT : fits;
}

/* The commands of members.h. */
static void settle_members(struct arguments *arguments)
{
    struct bench_options *options = &arguments->options;
    enum command_name command = arguments->command;
    options->net = "udp";
    options->founders = MEMBERS_FOUNDERS;
    if (options->nodes == 0)
        options->nodes = command == COMMAND_GROW || command == COMMAND_IDLE ? 9 : 4;
    if (command != COMMAND_GROW && command != COMMAND_REBUILD && command != COMMAND_TIER &&
        command != COMMAND_MANY)
        return;
    if (!(arguments->given & BIT(OPTION_RUNS)))
        options->runs = 5;
    if (arguments->lists.in_flights.count == 0)
        options->in_flight = 64;
}

/* Returns what is wrong with the options of logbench call, or NULL. */
static const char *call_mistake(const struct arguments *arguments)
{
    const struct bench_options *options = &arguments->options;
    const struct bench_call_options *call = &options->call;
    const bool has_size = arguments->given & BIT(OPTION_SIZE);
    const struct {
        bool is_made;
        const char *text;
    } mistakes[] = {
        {options->nodes == 0 && !options->attach && !call->gateways,
         "say where: --local NODES, --attach SOCKET or --gateways LIST"},
        {call->service && options->nodes > 0,
         "--local has only logbench's echo: use --attach or --gateways with --service"},
        {!call->service && call->gateways && !options->attach,
         "--gateways needs --service NAME; for an echo, run logbench echo on a node's host"},
        {call->service && !call->commands && !has_size,
         "--service needs --commands FILE, or --size if the service takes any bytes"},
        {call->commands && has_size, "one of --commands and --size"},
        {call->is_hex && !call->commands, "--hex needs --commands"},
        {options->size_bytes > LEAT_OUTPUT_BYTES, "a command has at most 1MiB less 256 bytes"},
        {call->is_direct && call->gateways, "--replies direct is not for --gateways"},
        {(arguments->given & USES_LOGIN) && !call->gateways,
         "--user, --password-file, --tls and --ca-file need --gateways"},
        {call->password_file && !call->user, "--password-file needs --user"},
        {call->user && !call->password_file && !call->password,
         "--user needs --password-file, or the password in $LEAT_PASSWORD"},
        {call->sessions < options->clients, "--sessions must be at least --clients"},
        {options->in_flight > CALL_IN_FLIGHT_MAX, "a session has at most 32768 calls --in-flight"},
        {(uint64_t)call->sessions * options->in_flight > CALL_WINDOW_MAX,
         "--sessions times --in-flight must be at most 1048576"},
    };
    for (size_t i = 0; i < sizeof(mistakes) / sizeof(mistakes[0]); i++) {
        if (mistakes[i].is_made)
            return mistakes[i].text;
    }
    return NULL;
}

static int settle_call(struct arguments *arguments)
{
    struct bench_options *options = &arguments->options;
    struct bench_call_options *call = &options->call;
    if (!(arguments->given & BIT(OPTION_SESSIONS)))
        call->sessions = options->clients;
    if (options->rate > 0 && arguments->lists.in_flights.count == 0)
        options->in_flight = call->sessions < OPEN_CALLS / 16 ? OPEN_CALLS / call->sessions : 16;
    call->password = call->user ? getenv("LEAT_PASSWORD") : NULL;
    const char *mistake = call_mistake(arguments);
    return mistake ? usage_error(mistake, NULL) : 0;
}

/* What is measured once is the first of each list; more of them only in a sweep. */
static int settle(struct arguments *arguments)
{
    struct bench_options *options = &arguments->options;
    struct bench_lists *lists = &arguments->lists;
    const struct {
        const struct bench_list *list;
        uint32_t *value;
    } firsts[] = {{&lists->nodes, &options->nodes},
                  {&lists->logs, &options->logs},
                  {&lists->sizes, &options->size_bytes},
                  {&lists->clients, &options->clients},
                  {&lists->in_flights, &options->in_flight}};
    bool one = lists->levels.count < 2;
    if (refuse_unused(arguments))
        return 2;
    if (lists->levels.count > 0)
        options->replicated = lists->levels.values[0] != 0;
    for (unsigned i = 0; i < sizeof(firsts) / sizeof(firsts[0]); i++) {
        one = one && firsts[i].list->count < 2;
        if (firsts[i].list->count > 0)
            *firsts[i].value = firsts[i].list->values[0];
    }
    if (!one && !commands[arguments->command].lists)
        return usage_error("lists are for sweep, not for", commands[arguments->command].name);
    if (!(arguments->given & BIT(OPTION_SECONDS)) &&
        (arguments->command == COMMAND_SWEEP || arguments->command == COMMAND_SCALE))
        options->seconds = 1;
    if (!(arguments->given & BIT(OPTION_SECONDS)) && arguments->command == COMMAND_SUSTAIN)
        options->seconds = SUSTAIN_SECONDS;
    if (arguments->command == COMMAND_REPORT && !options->attach)
        return usage_error("report needs --attach SOCKET, such as", "/run/leat/leat.sock");
    if (options->target && !options->attach)
        return usage_error("--target needs --attach SOCKET, such as", "/run/leat/leat.sock");
    if (arguments->command == COMMAND_ECHO && !options->attach)
        return usage_error("echo needs --attach SOCKET, such as", "/run/leat/leat.sock");
    if (arguments->command == COMMAND_REPORT && !(arguments->given & BIT(OPTION_SECONDS)))
        options->seconds = STANDARD_SECONDS;
    if (arguments->command == COMMAND_REPORT && !options->html)
        options->html = STANDARD_PAGE;
    if (arguments->command >= COMMAND_GROW)
        settle_members(arguments);
    if (!options->attach && options->net && strcmp(options->net, "pci") == 0)
        return usage_error("--local takes --net memif, udp, af_packet or af_xdp; use --attach for",
                           options->net);
    if (!options->attach && !options->net && !options->call.gateways)
        options->net = "memif";
    options->has_switch = (arguments->given & USES_SWITCH) != 0;
    if (options->has_switch && (strcmp(options->net, "memif") == 0 || options->workers > 1))
        return usage_error(
            "--loss, --delay and --bottleneck need one worker, and --net udp, af_packet or af_xdp",
            NULL);
    if ((options->has_switch || options->at_follower) && options->nodes == 1)
        return usage_error("one node has no network and no follower: use --local 3", NULL);
    if (options->share > 0 && options->rate > 0)
        return usage_error("one of --share and --rate", NULL);
    if ((options->share > 0 || options->rate > 0) && lists->in_flights.count == 0)
        options->in_flight = open_window(options->size_bytes);
    static char directory[PATH_MAX];             /* nodes and sockets are named from elsewhere */
    if (realpath(options->directory, directory)) /* else whoever uses it says why */
        options->directory = directory;
    return arguments->command == COMMAND_CALL ? settle_call(arguments) : 0;
}

static bool command_of(const char *name, enum command_name *ret_command)
{
    for (unsigned i = 0; i < sizeof(commands) / sizeof(commands[0]); i++) {
        if (strcmp(name, commands[i].name) != 0)
            continue;
        *ret_command = (enum command_name)i;
        return true;
    }
    return false;
}

static int refuse_command(const char *name)
{
    char text[256];
    struct leat_suggestion suggestion = {.typed = name};
    for (unsigned i = 0; i < sizeof(commands) / sizeof(commands[0]); i++)
        leat_suggest(&suggestion, commands[i].name);
    snprintf(text, sizeof(text), "unknown command '%.100s'%s", name,
             leat_suggestion_text(&suggestion, ""));
    return usage_error(text, NULL);
}

int arguments_read(int argc, char **argv, struct arguments *ret_arguments)
{
    static const struct bench_options defaults = {
        .call = {.sessions = 1, .timeout_seconds = 30},
        .profile = "development",
        .directory = "/var/tmp",
        .over = -1,
        .runs = 10,
        .keys = 10000000,
        .readers = 1,
        .retain_mib = 64,
        .throttle_mib = 100,
        .size_bytes = 64,
        .in_flight = 1,
        .clients = 1,
        .logs = 1,
        .workers = 1,
        .seconds = 3,
        .warm_seconds = 0.5,
    };
    struct leat_option table[OPTION_COUNT];
    struct leat_arguments scan = {argv + 1, argv + argc, table, OPTION_COUNT, .aliases = aliases};
    const char *operands[4] = {NULL};
    unsigned operand_count = 0;
    for (int i = 0; i < OPTION_COUNT; i++)
        table[i] =
            (struct leat_option){settings[i].name, settings[i].flag, .text = settings[i].text};
    typed = (struct arguments){.options = defaults};
    for (int code; (code = leat_arguments_next(&scan)) != LEAT_ARGUMENT_END;) {
        if (wants_help) {
            fputs(options_usage, stdout);
            return ARGUMENTS_HELP;
        }
        if (code == LEAT_ARGUMENT_ERROR)
            return usage_error(scan.error, NULL);
        if (code == LEAT_ARGUMENT_OPERAND && operand_count < 4)
            operands[operand_count++] = scan.argument;
        if (code >= 0 && take_option(code, scan.value) != 0)
            return 2;
    }
    if (!operands[0])
        return usage_error("say what to do: append, call, report, compare or another command",
                           NULL);
    if (!command_of(operands[0], &typed.command))
        return refuse_command(operands[0]);
    if (typed.command == COMMAND_COMPARE && operand_count != 3)
        return usage_error("compare takes two files of --json output", NULL);
    memcpy(typed.files, operands + 1, sizeof(typed.files));
    if (typed.command != COMMAND_COMPARE && operands[1])
        return usage_error("expected one command, but there is also the argument", operands[1]);
    *ret_arguments = typed;
    return settle(ret_arguments);
}
