/* SPDX-License-Identifier: Apache-2.0
 *
 * The command line of logbench: what may be said, and what of it each command uses.
 */
#include "options.h"

#include <getopt.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/text/suggest.h"
#include "dataplane/port.h"
#include "members.h"
#include "option_values.h"
#include "standard.h"

#define SUSTAIN_SECONDS 30
#define OPEN_IN_FLIGHT  1024u
#define OPEN_BYTES      (16u << 20) /* of payloads in flight */

enum option_code {
    OPTION_LOCAL = 256,
    OPTION_ATTACH,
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
    OPTION_JSON,
    OPTION_HTML,
    OPTION_QUIET,
    OPTION_HELP,
};

static const struct option long_options[] = {
    {"local", required_argument, NULL, OPTION_LOCAL},
    {"attach", required_argument, NULL, OPTION_ATTACH},
    {"net", required_argument, NULL, OPTION_NET},
    {"profile", required_argument, NULL, OPTION_PROFILE},
    {"idle", required_argument, NULL, OPTION_IDLE},
    {"pace", required_argument, NULL, OPTION_PACE},
    {"fault", required_argument, NULL, OPTION_FAULT},
    {"runs", required_argument, NULL, OPTION_RUNS},
    {"idle-logs", required_argument, NULL, OPTION_IDLE_LOGS},
    {"keys", required_argument, NULL, OPTION_KEYS},
    {"readers", required_argument, NULL, OPTION_READERS},
    {"ack", required_argument, NULL, OPTION_ACK},
    {"size", required_argument, NULL, OPTION_SIZE},
    {"in-flight", required_argument, NULL, OPTION_IN_FLIGHT},
    {"inflight", required_argument, NULL, OPTION_IN_FLIGHT},
    {"clients", required_argument, NULL, OPTION_CLIENTS},
    {"logs", required_argument, NULL, OPTION_LOGS},
    {"partitions", required_argument, NULL, OPTION_PARTITIONS},
    {"linger", required_argument, NULL, OPTION_LINGER},
    {"length", required_argument, NULL, OPTION_LENGTH},
    {"over", required_argument, NULL, OPTION_OVER},
    {"workers", required_argument, NULL, OPTION_WORKERS},
    {"rate", required_argument, NULL, OPTION_RATE},
    {"seconds", required_argument, NULL, OPTION_SECONDS},
    {"warm", required_argument, NULL, OPTION_WARM},
    {"directory", required_argument, NULL, OPTION_DIRECTORY},
    {"share", required_argument, NULL, OPTION_SHARE},
    {"retain", required_argument, NULL, OPTION_RETAIN},
    {"nodes", required_argument, NULL, OPTION_NODES},
    {"throttle", required_argument, NULL, OPTION_THROTTLE},
    {"mtu", required_argument, NULL, OPTION_MTU},
    {"loss", required_argument, NULL, OPTION_LOSS},
    {"delay", required_argument, NULL, OPTION_DELAY},
    {"bottleneck", required_argument, NULL, OPTION_BOTTLENECK},
    {"follower", no_argument, NULL, OPTION_FOLLOWER},
    {"no-limits", no_argument, NULL, OPTION_NO_LIMITS},
    {"no-pin", no_argument, NULL, OPTION_NO_PIN},
    {"encrypt", no_argument, NULL, OPTION_ENCRYPT},
    {"rekey", required_argument, NULL, OPTION_REKEY},
    {"json", no_argument, NULL, OPTION_JSON},
    {"html", required_argument, NULL, OPTION_HTML},
    {"quiet", no_argument, NULL, OPTION_QUIET},
    {"help", no_argument, NULL, OPTION_HELP},
    {NULL, 0, NULL, 0},
};

#define BIT(code) (1ull << ((code)-OPTION_LOCAL))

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

static const char *option_name(int code)
{
    const struct option *option = long_options;
    while (option->val != code)
        option++;
    return option->name;
}

static int refuse_value(int code, const char *value)
{
    char text[320];
    snprintf(text, sizeof(text), "--%s is '%.100s', expected", option_name(code), value);
    return usage_error(text, parse_expected());
}

/* After getopt_long() returned '?' for `word`. */
static int refuse_option(const char *word)
{
    char text[256], name[64];
    struct leat_suggestion suggestion = {.typed = name};
    const char *bare = word + strspn(word, "-");
    snprintf(name, sizeof(name), "%.*s", (int)strcspn(bare, "="), bare);
    for (const struct option *option = long_options; option->name; option++)
        leat_suggest(&suggestion, option->name);
    if (optopt >= OPTION_LOCAL)
        snprintf(text, sizeof(text), "--%s takes no value", option_name(optopt));
    else if (optopt != 0)
        snprintf(text, sizeof(text), "unknown option '-%c'", optopt);
    else
        snprintf(text, sizeof(text), "unknown option '--%s'%s", name,
                 leat_suggestion_text(&suggestion, "--"));
    return usage_error(text, NULL);
}

/* Returns 0, or 2 after a line. */
static int take_option(struct arguments *arguments, int code, const char *value)
{
    static const char *const faults[] = {"kill", "pause", "transfer", NULL};
    static const char *const overs[] = {"logs", "nodes", "clients", "length", NULL};
    static const char *const profiles[] = {"development", "rack", NULL};
    static const char *const rekeys[] = {"1s", "10s", "60s", "600s", NULL};
    static const char *const paces[] = {"100us", "250us", "500us", "1ms", "2ms", NULL};
    static const char *const idles[] = {"yield", "sleep", "spin", "block", NULL};
    static const char *const nets[] = {"memif", "af_packet", "af_xdp", "pci", "udp", NULL};
    struct bench_options *options = &arguments->options;
    struct bench_lists *lists = &arguments->lists;
    int word;
    bool good = true;
    if (code >= OPTION_LOCAL && value && (arguments->given & BIT(code)))
        fprintf(stderr, "logbench: warning: --%s is given more than once; using '%s'\n",
                option_name(code), value);
    if (code >= OPTION_LOCAL)
        arguments->given |= BIT(code);
    switch (code) {
    case OPTION_LOCAL:
        good = parse_nodes(value, &lists->nodes);
        break;
    case OPTION_ATTACH:
        options->attach = value;
        break;
    case OPTION_NET:
        good = parse_choice(value, nets, &options->net);
        break;
    case OPTION_PROFILE:
        good = parse_choice(value, profiles, &options->profile);
        break;
    case OPTION_REKEY:
        good = parse_choice(value, rekeys, &options->rekey);
        options->encrypt = true;
        break;
    case OPTION_IDLE:
        good = parse_choice(value, idles, &options->idle);
        break;
    case OPTION_PACE:
        good = parse_choice(value, paces, &options->pace);
        break;
    case OPTION_FAULT:
        word = parse_word(value, faults);
        good = word >= 0;
        options->fault = (enum bench_fault)word;
        break;
    case OPTION_RUNS:
        good = parse_whole(value, 1, 100000, &options->runs);
        break;
    case OPTION_IDLE_LOGS:
        good = parse_whole(value, 100, LEAT_LOGS_MAX - 3, &options->idle_logs);
        break;
    case OPTION_KEYS:
        good = parse_whole(value, 1, 1000000000, &options->keys);
        break;
    case OPTION_READERS:
        good = parse_whole(value, 1, BENCH_CLIENTS_MAX, &options->readers);
        break;
    case OPTION_ACK:
        good = parse_levels(value, &lists->levels);
        break;
    case OPTION_SIZE:
        good = parse_amounts(value, 1, 0, 1 << 20, &lists->sizes);
        break;
    case OPTION_IN_FLIGHT:
        good = parse_list(value, 1, 65536, &lists->in_flights);
        break;
    case OPTION_CLIENTS:
        good = parse_list(value, 1, BENCH_CLIENTS_MAX, &lists->clients);
        break;
    case OPTION_LOGS:
        good = parse_list(value, 1, BENCH_LOGS_MAX, &lists->logs);
        break;
    case OPTION_PARTITIONS:
        good = parse_whole(value, 1, BENCH_LOGS_MAX - 1, &options->partitions);
        options->logs = options->partitions;
        break;
    case OPTION_LINGER:
        good = parse_seconds(value, 0, 1, &options->linger_seconds);
        break;
    case OPTION_OVER:
        options->over = parse_word(value, overs);
        good = options->over >= 0;
        break;
    case OPTION_LENGTH:
        good = parse_lengths(value, &lists->lengths);
        break;
    case OPTION_WORKERS:
        good = parse_whole(value, 1, 16, &options->workers);
        break;
    case OPTION_RATE:
        good = parse_whole(value, 1, 1e9, &options->rate);
        break;
    case OPTION_SECONDS:
        good = parse_seconds(value, 0.1, 86400, &options->seconds);
        break;
    case OPTION_WARM:
        good = parse_seconds(value, 0, 3600, &options->warm_seconds);
        break;
    case OPTION_DIRECTORY:
        options->directory = value;
        break;
    case OPTION_SHARE:
        good = parse_whole(value, 1, 100, &options->share);
        break;
    case OPTION_RETAIN:
        good = parse_amount(value, 1 << 20, 1, 1 << 20, &options->retain_mib);
        break;
    case OPTION_NODES:
        good = parse_whole(value, MEMBERS_FOUNDERS, LEAT_NODES_MAX, &options->nodes);
        break;
    case OPTION_THROTTLE:
        good = parse_amount(value, 1 << 20, 1, 65536, &options->throttle_mib);
        break;
    case OPTION_MTU:
        good = parse_whole(value, LEAT_PORT_MTU_MIN, LEAT_PORT_MTU_MAX, &options->mtu_bytes);
        break;
    case OPTION_LOSS:
        good = parse_loss(value, &options->loss_percent);
        break;
    case OPTION_DELAY:
        good = parse_seconds(value, 0, 0.5, &options->delay_seconds);
        break;
    case OPTION_BOTTLENECK:
        good = parse_whole(value, 1, 400000, &options->bottleneck_mbit);
        break;
    case OPTION_FOLLOWER:
        options->at_follower = true;
        break;
    case OPTION_NO_LIMITS:
        options->no_limits = true;
        break;
    case OPTION_NO_PIN:
        options->no_pin = true;
        break;
    case OPTION_ENCRYPT:
        options->encrypt = true;
        break;
    case OPTION_JSON:
        options->json = true;
        break;
    case OPTION_HTML:
        options->html = value;
        break;
    case OPTION_QUIET:
        options->quiet = true;
        break;
    default:
        break;
    }
    return good ? 0 : refuse_value(code, value);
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
                            BIT(OPTION_LINGER)},
    [COMMAND_TAIL] = {"tail", false,
                      USES_NODES | USES_LOAD | BIT(OPTION_LOCAL) | BIT(OPTION_ATTACH) |
                          BIT(OPTION_WORKERS) | BIT(OPTION_READERS)},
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
                            BIT(OPTION_WARM) | BIT(OPTION_NO_LIMITS)},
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
    for (const struct option *option = long_options; option->name && unused; option++) {
        if (option->val >= OPTION_LOCAL && (unused & BIT(option->val))) {
            char text[64];
            snprintf(text, sizeof(text), "--%s is not for", option->name);
            return usage_error(text, what);
        }
    }
    return 0;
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
    if (arguments->command == COMMAND_REPORT && !(arguments->given & BIT(OPTION_SECONDS)))
        options->seconds = STANDARD_SECONDS;
    if (arguments->command == COMMAND_REPORT && !options->html)
        options->html = STANDARD_PAGE;
    if (arguments->command >= COMMAND_GROW)
        settle_members(arguments);
    if (!options->attach && options->net && strcmp(options->net, "pci") == 0)
        return usage_error("--local takes --net memif, udp, af_packet or af_xdp; use --attach for",
                           options->net);
    if (!options->attach && !options->net)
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
    return 0;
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
    struct arguments *arguments = ret_arguments;
    int code;
    *arguments = (struct arguments){.options = defaults};
    opterr = 0; /* an error is one line, ours */
    while ((code = getopt_long(argc, argv, ":h", long_options, NULL)) != -1) {
        if (code == OPTION_HELP || code == 'h') {
            fputs(options_usage, stdout);
            return ARGUMENTS_HELP;
        }
        if (code == '?')
            return refuse_option(argv[optind - 1]);
        if (code == ':')
            return usage_error("a value is missing after", argv[optind - 1]);
        int rc = take_option(arguments, code, optarg);
        if (rc != 0)
            return rc;
    }
    if (optind == argc)
        return usage_error("say what to do: limits, append, tail, breakdown, sustain, failover, "
                           "txn, topics, report, sweep, scale, grow, idle, rebuild or move",
                           NULL);
    if (!command_of(argv[optind], &arguments->command))
        return refuse_command(argv[optind]);
    if (optind + 1 != argc)
        return usage_error("expected one command, but there is also the argument",
                           argv[optind + 1]);
    return settle(arguments);
}
