/* SPDX-License-Identifier: Apache-2.0
 *
 * leat: what a person and a script do with a node. Commands by name.
 * One thread. Tests: tests/client/test_cli.sh, tests/system/tools/test_cli.py.
 */
#include "common/synonyms.h"
#include "service/commands.h"
#include "setup/leat_cert.h"
#include "standby/commands.h"
#include "topic/leat_topic.h"

#include <poll.h>
#include <stdio.h>
#include <stdio_ext.h>
#include <string.h>
#include <unistd.h>

#include "base/system/descriptors.h"
#include "base/text/suggest.h"

static const char usage[] =
    "usage: leat COMMAND [OPTION...]\n"
    "\nRecords:\n"
    "  append         append records from a file or stdin to a log or topic\n"
    "  tail           print the records of a log or topic\n"
    "  tail-position  print where a log ends, confirmed by a quorum\n"
    "  fence          reject appends from writers with an older epoch\n"
    "  lock           run a command while holding a lock of leat-kv\n"
    "  txn            append to several logs atomically\n"
    "  txn ls         list the undecided transactions\n"
    "\nLogs:\n"
    "  log create     create a log\n"
    "  log ls         list the logs\n"
    "  log info       show a log's settings and state\n"
    "  log configure  set a log's retention\n"
    "  log allow      set who may use a log besides its owner\n"
    "  log trim       delete a log's oldest records\n"
    "  log move       move a log's replicas to other nodes\n"
    "  log new-history  tell programs that a log's offsets may have been reused\n"
    "  log rm         delete a log and all its records\n"
    "\nTopics, consumers and groups:\n"
    "  topic create   create a topic: a stream that is partitioned over several logs\n"
    "  topic ls       list the topics\n"
    "  topic info     show a topic's settings and partitions\n"
    "  topic grow     add partitions to a topic\n"
    "  topic compact  drop the overwritten records of a compacted topic now\n"
    "  topic configure  set a topic's retention\n"
    "  topic allow    set who may use a topic besides its owner\n"
    "  topic rm       delete a topic, its records and its consumers\n"
    "  consumer ls    list the named consumers and their lag\n"
    "  consumer rm    delete a consumer's stored offsets\n"
    "  group ls       list the consumer groups, their members and their lag\n"
    "  group reset    move a group's offsets\n"
    "  group rm       delete a group\n"
    "\nServices:\n"
    "  service create     create a replicated service\n"
    "  service ls         list the services\n"
    "  service info       show a service's processes, snapshots and problems\n"
    "  service call       send a command and print the reply\n"
    "  service query      read a service's state, and append nothing\n"
    "  service events     print a service's events\n"
    "  service history    list the calls, with their callers and replies\n"
    "  service sessions   list the callers' sessions\n"
    "  service close      close a caller's session\n"
    "  service configure  set a service's retention\n"
    "  service allow      set who may call or serve\n"
    "  service snapshot   take a snapshot now\n"
    "  service discard    discard a faulty snapshot\n"
    "  service skip       skip a command that stops the processes\n"
    "  service upgrade    switch to a new version of the service's logic\n"
    "  service resume     end a halt\n"
    "  service replay     compare a program's output with the service's history\n"
    "  service rm         delete a service and its history\n"
    "\nNodes:\n"
    "  node ls        list the cluster's nodes\n"
    "  node add       register a new node and print its token\n"
    "  node replace   register a node that takes over from another\n"
    "  node remove    move a node's replicas away and remove it\n"
    "  node cancel    cancel a node's join, replacement or removal\n"
    "  node wait      wait until such a change is complete\n"
    "  node drain     move leadership away from a node\n"
    "  node prefer    choose the racks or sites that should lead\n"
    "  node upgrade   raise the cluster's feature level\n"
    "\nHealth and repair:\n"
    "  top            watch nodes, problems, rates and lag, on the terminal or a web page\n"
    "  health         list nodes that are down and logs that are at risk\n"
    "  status         show the local node's logs, links and disk\n"
    "  session ls     list a log's client sessions\n"
    "  session close  close a session\n"
    "  counters       print the node's counters\n"
    "  transfer       transfer a log's leadership\n"
    "  amnesia        accept data loss after a majority lost its memory\n"
    "  damage         accept data loss and let a corrupt replica vote again\n"
    "\nA trial cluster on this host:\n"
    "  cluster up     create or restart a cluster on this host\n"
    "  cluster status list its nodes\n"
    "  cluster stop   stop one of its nodes\n"
    "  cluster kill   crash one of its nodes\n"
    "  cluster start  start one of its nodes\n"
    "  cluster add    add a node to it\n"
    "  cluster remove   remove one of its nodes\n"
    "  cluster replace  replace one of its nodes by a new one\n"
    "  cluster down   stop all of its nodes; --purge deletes it\n"
    "\nBackups:\n"
    "  backup         copy logs to a directory, or verify such a copy\n"
    "  restore        restore a backup into a new cluster\n"
    "\nCertificates:\n"
    "  cert init      create the cluster's certificate authority\n"
    "  cert issue     create a node's key and certificate\n"
    "  cert ls        list certificates, in files or in use\n"
    "  cert revoke    revoke a node's certificate\n"
    "\nSetup and stopped nodes:\n"
    "  config init    write the configuration files of a new cluster\n"
    "  doctor         check this host for a node\n"
    "  format         create a node's data directory\n"
    "  recover        bring a cluster back after the loss of a majority\n"
    "  standby serve  let a standby site copy this cluster\n"
    "  standby follow keep a copy of the main site on this host\n"
    "  standby status show that copy's age and offsets, and what delays it\n"
    "  standby promote  make a node of a standby's cut, after a disaster or for a drill\n"
    "  inspect        show what a stopped node's data directory holds\n"
    "  verify         check every frame of a stopped node's data directory\n"
    "  replica export   print a log's records from a stopped node's data directory\n"
    "  replica rebuild  replace a diverged replica by a copy from its leader\n"
    "\n"
    "leat COMMAND --help explains a command, with examples. LOG is a log's name or number.\n"
    "--socket PATH or --config FILE selects the node. The default is $LEAT_SOCKET, "
    "then\n" LEAT_DEFAULT_SOCKET ", then the default local cluster. --json prints JSON.\n"
    "\n"
    "examples:\n"
    "  printf 'hello\\n' | leat append\n"
    "  leat log create orders --retention-age 7d\n"
    "  leat tail orders -n 10 -f\n"
    "  leat status --watch\n";

static const struct command {
    const char *name;
    int (*run)(int count, char **arguments);
} commands[] = {
    {"append", cli_append},
    {"tail", cli_tail},
    {"tail-position", cli_tail_position},
    {"fence", cli_fence},
    {"lock", cli_lock},
    {"log create", cli_log_create},
    {"log ls", cli_log_ls},
    {"log info", cli_log_info},
    {"log configure", cli_log_configure},
    {"log allow", cli_log_allow},
    {"log trim", cli_trim},
    {"log rm", cli_log_rm},
    {"log move", cli_log_move},
    {"log new-history", cli_log_new_history},
    {"topic create", cli_topic_create},
    {"topic ls", cli_topic_ls},
    {"topic info", cli_topic_info},
    {"topic configure", cli_topic_configure},
    {"topic allow", cli_topic_allow},
    {"topic rm", cli_topic_rm},
    {"topic grow", cli_topic_grow},
    {"topic compact", cli_topic_compact},
    {"group ls", cli_group_ls},
    {"group reset", cli_group_reset},
    {"group rm", cli_group_rm},
    {"consumer ls", cli_consumer_ls},
    {"consumer rm", cli_consumer_rm},
    {"service create", cli_service_create},
    {"service ls", cli_service_ls},
    {"service info", cli_service_info},
    {"service call", cli_service_call},
    {"service query", cli_service_query},
    {"service events", cli_service_events},
    {"service history", cli_service_history},
    {"service sessions", cli_service_sessions},
    {"service close", cli_service_close},
    {"service configure", cli_service_configure},
    {"service allow", cli_service_allow},
    {"service snapshot", cli_service_snapshot},
    {"service discard", cli_service_discard},
    {"service skip", cli_service_skip},
    {"service upgrade", cli_service_upgrade},
    {"service resume", cli_service_resume},
    {"service replay", cli_service_replay},
    {"service rm", cli_service_rm},
    {"txn ls", cli_txn_ls},
    {"txn", cli_txn},
    {"node ls", cli_node_ls},
    {"node add", cli_node_add},
    {"node replace", cli_node_replace},
    {"node remove", cli_node_remove},
    {"node cancel", cli_node_cancel},
    {"node wait", cli_node_wait},
    {"node drain", cli_node_drain},
    {"node prefer", cli_node_prefer},
    {"node upgrade", cli_node_upgrade},
    {"health", cli_health},
    {"top", cli_top},
    {"status", cli_status},
    {"session ls", cli_session_ls},
    {"session close", cli_session_close},
    {"counters", cli_counters},
    {"transfer", cli_transfer},
    {"amnesia", cli_amnesia},
    {"damage", cli_damage},
    {"trim", cli_trim}, /* the name it had first */
    {"cluster up", cli_cluster_up},
    {"cluster status", cli_cluster_status},
    {"cluster stop", cli_cluster_stop},
    {"cluster kill", cli_cluster_kill},
    {"cluster start", cli_cluster_start},
    {"cluster down", cli_cluster_down},
    {"cluster add", cli_cluster_add},
    {"cluster remove", cli_cluster_remove},
    {"cluster replace", cli_cluster_replace},
    {"cert init", cli_cert_init},
    {"cert issue", cli_cert_issue},
    {"cert ls", cli_cert_ls},
    {"cert revoke", cli_cert_revoke},
    {"format", cli_format},
    {"config init", cli_config_init},
    {"doctor", cli_doctor},
    {"backup", cli_backup},
    {"restore", cli_restore},
    {"recover", cli_recover},
    {"standby serve", cli_standby_serve},
    {"standby follow", cli_standby_follow},
    {"standby status", cli_standby_status},
    {"standby promote", cli_standby_promote},
    {"inspect", cli_inspect},
    {"verify", cli_verify},
    {"replica export", cli_replica_export},
    {"replica rebuild", cli_replica_rebuild},
};

#define COMMAND_COUNT (sizeof(commands) / sizeof(commands[0]))

/* Other names for commands. */
static const struct command aliases[] = {
    {"log list", cli_log_ls},
    {"logs", cli_log_ls},
    {"ls", cli_log_ls},
    {"log delete", cli_log_rm},
    {"log remove", cli_log_rm},
    {"log add", cli_log_create},
    {"log new", cli_log_create},
    {"log show", cli_log_info},
    {"log describe", cli_log_info},
    {"log set", cli_log_configure},
    {"log config", cli_log_configure},
    {"log tail", cli_tail},
    {"log append", cli_append},
    {"session list", cli_session_ls},
    {"sessions", cli_session_ls},
    {"topic list", cli_topic_ls},
    {"topics", cli_topic_ls},
    {"topic describe", cli_topic_info},
    {"topic delete", cli_topic_rm},
    {"consumer list", cli_consumer_ls},
    {"consumers", cli_consumer_ls},
    {"consumer delete", cli_consumer_rm},
    {"group list", cli_group_ls},
    {"groups", cli_group_ls},
    {"group delete", cli_group_rm},
    {"service list", cli_service_ls},
    {"services", cli_service_ls},
    {"service delete", cli_service_rm},
    {"cert list", cli_cert_ls},
    {"node list", cli_node_ls},
    {"nodes", cli_node_ls},
    {"node rm", cli_node_remove},
    {"cluster rm", cli_cluster_remove},
};

static void on_signal(int signal_number)
{
    (void)signal_number;
    cli_interrupted = 1;
    alarm(1); /* a write that was half done goes on, and waits for its reader again */
}

/* A command's name is one argument or two; *ret_words says which. */
static const struct command *command_find(int count, char **arguments, int *ret_words)
{
    char two[64] = "";
    if (count > 2)
        snprintf(two, sizeof(two), "%s %s", arguments[1], arguments[2]);
    for (size_t i = 0; i < COMMAND_COUNT + sizeof(aliases) / sizeof(aliases[0]); i++) {
        const struct command *command =
            i < COMMAND_COUNT ? &commands[i] : &aliases[i - COMMAND_COUNT];
        bool one = strcmp(arguments[1], command->name) == 0;
        *ret_words = one ? 1 : 2;
        if (one || strcmp(two, command->name) == 0)
            return command;
    }
    return NULL;
}

/* Does a second word belong to the command? */
static bool is_group(const char *word)
{
    return strcmp(word, "log") == 0 || strcmp(word, "session") == 0 ||
           strcmp(word, "replica") == 0 || strcmp(word, "cluster") == 0 ||
           strcmp(word, "node") == 0 || strcmp(word, "cert") == 0 || strcmp(word, "config") == 0 ||
           strcmp(word, "topic") == 0 || strcmp(word, "consumer") == 0 ||
           strcmp(word, "group") == 0 || strcmp(word, "service") == 0 ||
           strcmp(word, "standby") == 0;
}

/* The lines of the usage that are of "log ..." or "session ...". */
static void put_group(const char *group)
{
    size_t length = strlen(group);
    printf("usage: leat %s COMMAND [OPTION...]\n\n", group);
    for (const char *line = usage; *line; line = strchr(line, '\n') + 1) {
        if (strncmp(line, "  ", 2) == 0 && strncmp(line + 2, group, length) == 0 &&
            line[2 + length] == ' ')
            printf("%.*s", (int)(strchr(line, '\n') + 1 - line), line);
    }
    printf("\nleat %s COMMAND --help explains a command, with examples.\n", group);
}

/* Compares `word` with the subcommands of `group`, or without one with both words of every name. */
static const char *command_nearest(const char *group, const char *word)
{
    static char groups[COMMAND_COUNT][16];
    struct leat_suggestion suggestion = {.typed = word};
    const char *best = NULL;
    for (size_t i = 0; i < COMMAND_COUNT; i++) {
        const char *name = commands[i].name, *space = strchr(name, ' ');
        snprintf(groups[i], sizeof(groups[i]), "%.*s", (int)strcspn(name, " "), name);
        if (!group && leat_suggest(&suggestion, groups[i]))
            best = groups[i];
        if (space && (!group || strcmp(group, groups[i]) == 0) &&
            leat_suggest(&suggestion, space + 1))
            best = name;
    }
    return best;
}

static const char *command_suggestion(const char *group, int count, char **arguments)
{
    static char text[96];
    const char *best = cli_synonym(count - 1, arguments + 1);
    if (!best && arguments[1][0] != '-')
        best = command_nearest(group, arguments[group ? 2 : 1]);
    if (!best)
        return "";
    snprintf(text, sizeof(text), " (did you mean '%.64s'?)", best);
    return text;
}

static int command_unknown(int count, char **arguments)
{
    const char *group = arguments[1];
    if (group[0] == '-')
        return cli_fail(
            CLI_USAGE, LEAT_EINVAL,
            "no command before %s, expected leat COMMAND [OPTION...]%s: see leat --help", group,
            command_suggestion(NULL, count, arguments));
    if (!is_group(group))
        return cli_fail(CLI_USAGE, LEAT_EINVAL, "no command '%s'%s: see leat --help", group,
                        command_suggestion(NULL, count, arguments));
    if (count > 2 && (strcmp(arguments[2], "--help") == 0 || strcmp(arguments[2], "-h") == 0 ||
                      strcmp(arguments[2], "help") == 0)) {
        put_group(group);
        return CLI_OK;
    }
    if (count < 3 ||
        (strncmp(arguments[2], "--", 2) == 0 && !cli_synonym(count - 1, arguments + 1)))
        return cli_fail(CLI_USAGE, LEAT_EINVAL, "%s: a command is missing: see leat %s --help",
                        group, group);
    return cli_fail(CLI_USAGE, LEAT_EINVAL, "no command '%s %s'%s: see leat %s --help", group,
                    arguments[2], command_suggestion(group, count, arguments), group);
}

/* The words of the common options that stand before the command. */
static int options_before(int count, char **arguments)
{
    int i = 1;
    while (i < count) {
        bool takes_value =
            strcmp(arguments[i], "--socket") == 0 || strcmp(arguments[i], "--config") == 0;
        bool whole = strncmp(arguments[i], "--socket=", 9) == 0 ||
                     strncmp(arguments[i], "--config=", 9) == 0 ||
                     strcmp(arguments[i], "--json") == 0;
        if (!takes_value && !whole)
            break;
        i += takes_value ? 2 : 1;
    }
    return i < count ? i - 1 : 0;
}

/* "leat --socket S log ls" becomes "leat log ls --socket S". */
static void options_behind(int count, char **arguments)
{
    int before = options_before(count, arguments);
    int words = before + 2 < count && is_group(arguments[before + 1]) ? 2 : 1;
    if (before + 2 < count && strcmp(arguments[before + 1], "txn") == 0 &&
        strcmp(arguments[before + 2], "ls") == 0)
        words = 2;
    if (before > 0 && strcmp(arguments[before + 1], "help") == 0)
        words = count - 1 - before; /* and what it is about */
    for (int i = 0; before > 0 && i < words; i++) {
        char *word = arguments[1 + before + i];
        memmove(arguments + 2 + i, arguments + 1 + i, (size_t)before * sizeof(*arguments));
        arguments[1 + i] = word;
    }
}

static bool is_help(const char *word)
{
    return strcmp(word, "help") == 0 || strcmp(word, "--help") == 0 || strcmp(word, "-h") == 0;
}

/* "leat help log ls" becomes "leat log ls --help"; options stay behind that. */
static void help_behind(int count, char **arguments)
{
    static char option[] = "--help";
    int end = 2;
    if (count < 3 || !is_help(arguments[1]))
        return;
    while (end < count && arguments[end][0] != '-')
        end++;
    if (end == 2)
        return;
    memmove(arguments + 1, arguments + 2, (size_t)(end - 2) * sizeof(*arguments));
    arguments[end - 1] = option;
}

static int command_run(int count, char **arguments)
{
    int words;
    options_behind(count, arguments);
    help_behind(count, arguments);
    if (count < 2)
        return cli_fail(CLI_USAGE, LEAT_EINVAL, "no command: see leat --help");
    if (is_help(arguments[1])) {
        fputs(usage, stdout);
        return CLI_OK;
    }
    if (strcmp(arguments[1], "--version") == 0 || strcmp(arguments[1], "version") == 0 ||
        strcmp(arguments[1], "-V") == 0) {
        if (count > 2)
            cli_say(CLI_OK, "warning: version: '%s' has no effect", arguments[2]);
        puts("leat " LEAT_VERSION);
        return CLI_OK;
    }
    const struct command *command = command_find(count, arguments, &words);
    if (!command)
        return command_unknown(count, arguments);
    return command->run(count - words, arguments + words);
}

/* What was printed did not all arrive, and not because its reader went away: that is its right.
 * Which write failed, and why, is long gone where a command prints much. */
static bool output_is_lost(void)
{
    struct pollfd reader = {.fd = STDOUT_FILENO, .events = POLLOUT};
    if (cli_interrupted && poll(&reader, 1, 0) == 0) {
        __fpurge(stdout); /* its reader stands still, and it is to end */
        return false;
    }
    bool failed = fflush(stdout) != 0;
    if (!failed && !ferror(stdout))
        return false;
    return poll(&reader, 1, 0) <= 0 || !(reader.revents & (POLLERR | POLLHUP));
}

int main(int count, char **arguments)
{
    leat_descriptors_fill();
    struct sigaction action = {.sa_handler = on_signal}; /* no restart: a blocked read ends */
    sigaction(SIGINT, &action, NULL);
    sigaction(SIGTERM, &action, NULL);
    sigaction(SIGALRM, &action, NULL);
    signal(SIGPIPE, SIG_IGN);
    int exit_code = command_run(count, arguments);
    if (exit_code != CLI_OK && cli_asks_for("--json", NULL, count, arguments))
        cli_put_failure();
    if (exit_code == CLI_OK && output_is_lost())
        return cli_say(CLI_FAILED,
                       "stdout: the output is incomplete: stdout is closed or its disk is full");
    return exit_code;
}
