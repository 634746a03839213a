/* SPDX-License-Identifier: Apache-2.0
 *
 * leatd: one node of a Leat cluster.
 */
#include <errno.h>
#include <malloc.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/system/descriptors.h"
#include "base/system/http.h"
#include "base/text/parse.h"
#include "base/system/spool.h"
#include "base/text/arguments.h"
#include "daemon.h"
#include "dataplane/host.h"
#include "leat/error.h"
#include "node/node.h"
#include "storage/inspect.h"

#define SECOND_NS 1000000000ull

/* documented in docs/operate/operations.md */
enum leatd_exit { EXIT_DONE = 0, EXIT_FAILED = 1, EXIT_USAGE = 2, EXIT_FENCED = 6 };

static const char usage[] =
    "usage: leatd --config FILE [--check]\n"
    "       leatd --config FILE --link NODE [--seconds TIME] [--timeout TIME]\n"
    "\n"
    "Runs one node of a Leat cluster. On SIGTERM or SIGINT it transfers leadership, flushes\n"
    "its disk and exits.\n"
    "\n"
    "  -c, --config FILE  the node's configuration (see man leat.yaml)\n"
    "      --check        validate the configuration and exit; changes nothing\n"
    "      --link NODE    run the test of `leat doctor --link` instead of a node; prints JSON\n"
    "  -h, --help         print this text\n"
    "  -V, --version      print the version\n"
    "\n"
    "Create the data directory once with: leat format --config FILE\n"
    "Exit codes: 0 clean shutdown, 1 failure, 2 invalid configuration or usage, 6 fail-stop\n"
    "after a failed write or flush.\n";

static bool check, wants_help, wants_version;

enum { OPTION_CONFIG, OPTION_LINK, OPTION_SECONDS, OPTION_TIMEOUT };
static const struct leat_option options[] = {{.name = "config"},
                                             {.name = "link"},
                                             {.name = "seconds"},
                                             {.name = "timeout"},
                                             {"check", .flag = &check},
                                             {"help", .flag = &wants_help},
                                             {"version", .flag = &wants_version}};
static const struct leat_alias aliases[] = {
    {"-c", "config"}, {"-h", "help"}, {"-V", "version"}, {0}};

/* After what was asked for was printed. */
static int output_done(void)
{
    if (fflush(stdout) == 0)
        return EXIT_DONE;
    fprintf(stderr, "leatd: stdout: %s\n", strerror(errno));
    return EXIT_FAILED;
}

__attribute__((format(printf, 1, 2))) static int usage_error(const char *format, ...)
{
    va_list arguments;
    fputs("leatd: ", stderr);
    va_start(arguments, format);
    vfprintf(stderr, format, arguments);
    va_end(arguments);
    fputs("; see leatd --help\n", stderr);
    return EXIT_USAGE;
}

/* False after a message. */
static bool read_link_option(int option, const char *text, struct link_options *link)
{
    if (option == OPTION_LINK) {
        char *end;
        unsigned long id = strtoul(text, &end, 10);
        link->peer_id = *end == 0 && id <= UINT32_MAX ? (uint32_t)id : 0;
        if (link->peer_id == 0)
            usage_error("--link is '%s', expected a node's id", text);
        return link->peer_id != 0;
    }
    uint64_t *ns = option == OPTION_SECONDS ? &link->step_ns : &link->timeout_ns;
    if (leat_parse_duration(text, SECOND_NS, ns) == LEAT_PARSED && *ns > 0)
        return true;
    usage_error("--%s is '%s', expected a time above 0, such as 5s", options[option].name, text);
    return false;
}

/* A start would refuse another number of workers, but only after the running node was stopped. */
static bool fits_data_directory(const struct leat_config *config, const char *path)
{
    struct leat_identity identity;
    char error[512];
    int rc = leat_inspect_identity(config->data_dir, &identity, error, sizeof(error));
    if (rc != LEAT_OK && rc != LEAT_EUNFORMATTED)
        (void)fprintf(stderr, "leatd: warning: worker.count is not checked: %s\n", error);
    if (rc != LEAT_OK || identity.worker_count == config->worker_count)
        return true;
    (void)fprintf(
        stderr, "leatd: %s: %s was formatted for %u workers, not %u: set worker.count to %u\n",
        path, config->data_dir, identity.worker_count, config->worker_count, identity.worker_count);
    return false;
}

/* False: the port would take traffic that the host needs. */
static bool spares_host(const struct leat_config *config, const char *path)
{
    struct leat_objection objection;
    uint32_t ipv4 = config->nodes[leat_config_node_index(config, config->node_id)].ipv4;
    bool is_pci = config->net == LEAT_NET_PCI;
    bool takes_card =
        is_pci && (leat_host_uses_card(config->interface, &objection) ||
                   (config->backup[0] && leat_host_uses_card(config->backup, &objection)));
    bool cuts_off =
        takes_card || ((is_pci || config->net == LEAT_NET_AF_XDP) &&
                       leat_host_uses_address(ipv4, &objection) == LEAT_HOST_ADDRESS_UPLINK);
    if (cuts_off)
        (void)fprintf(stderr, "leatd: %s: %s: %s\n", path, objection.text, objection.fix);
    return !cuts_off;
}

/* Some nodes need root for their port, so this is no refusal. */
static void warn_of_root(const struct leat_config *config)
{
    char text[2 * LEAT_CONFIG_TEXT_BYTES];
    struct stat data;
    if (geteuid() != 0 || stat(config->data_dir, &data) != 0 || data.st_uid == 0)
        return;
    (void)snprintf(text, sizeof(text),
                   "warning: %s belongs to user %u, who cannot start this node after a run as "
                   "root: leat doctor then prints the chown that repairs it",
                   config->data_dir, (unsigned)data.st_uid);
    leat_stderr_say("leatd", text);
}

/* The threads beside the node inherit a mask without signals: the node's supervisor takes them. */
static bool start_beside(const struct leat_config *config)
{
    sigset_t all, before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    bool started = metrics_start(config) && notify_start(config);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    return started;
}

static int run(const struct leat_config *config)
{
    leat_descriptors_raise();
    /* glibc reserves 64 MiB of addresses at each thread's first allocation. Under RLIMIT_AS that
     * would fail after the start, when the node can no longer refuse to run. */
    mallopt(M_ARENA_MAX, 1);
    /* Tables for LEAT_LOGS_MAX logs cost only the pages in use if each is a fresh mapping. By
     * default, glibc moves them to the heap after the first free(), and calloc() clears them. */
    mallopt(M_MMAP_THRESHOLD, 512 << 10);
    mallopt(M_TRIM_THRESHOLD, 2 << 20);
    leat_node_leave_lcores(config);
    leat_stderr_start();
    warn_of_root(config);
    int rc = start_beside(config) ? leat_node_run(config) : LEAT_ESYSTEM;
    leat_stderr_drain();
    if (rc == LEAT_EFENCED)
        _exit(EXIT_FENCED); /* threads may still be in the kernel: nothing more may happen here */
    notify_stop();
    leat_http_stop();
    if (rc == LEAT_NODE_RESTART)
        restart_now();
    return rc == LEAT_OK ? EXIT_DONE : EXIT_FAILED;
}

int main(int argc, char **argv)
{
    static struct leat_config config;
    const char *path = NULL, *operand = NULL;
    char error[768];
    struct link_options link = {.step_ns = SECOND_NS, .timeout_ns = 60 * SECOND_NS};
    bool tests_link = false;
    struct leat_arguments scan = {argv + 1, argv + argc, options,
                                  sizeof(options) / sizeof(options[0]), .aliases = aliases};
    leat_descriptors_fill();
    restart_remember(argv);
    for (int found; (found = leat_arguments_next(&scan)) != LEAT_ARGUMENT_END;) {
        if (found == LEAT_ARGUMENT_ERROR)
            return usage_error("%s", scan.error);
        if (wants_help || wants_version) {
            fputs(wants_help ? usage : "leatd " LEAT_VERSION "\n", stdout);
            return output_done();
        }
        if (found == LEAT_ARGUMENT_OPERAND && !operand) {
            operand = scan.argument;
        } else if (found == OPTION_CONFIG) {
            if (path && strcmp(path, scan.value) != 0)
                fprintf(stderr, "leatd: warning: --config is given twice: using '%s', not '%s'\n",
                        scan.value, path);
            path = scan.value;
        } else if (found >= OPTION_LINK && found <= OPTION_TIMEOUT) {
            tests_link = true;
            if (!read_link_option(found, scan.value, &link))
                return EXIT_USAGE;
        }
    }
    if (operand)
        return usage_error("unexpected argument '%s', expected only --config FILE and --check",
                           operand);
    if (!path)
        return usage_error("--config FILE is missing");
    if (tests_link && (check || link.peer_id == 0))
        return usage_error("a link test needs --link NODE, and takes no --check");
    if (leat_config_read(path, &config, error, sizeof(error)) != LEAT_OK ||
        leat_node_check(&config, path, error, sizeof(error)) != LEAT_OK) {
        fprintf(stderr, "leatd: %s\n", error);
        return EXIT_USAGE;
    }
    if (!spares_host(&config, path))
        return EXIT_USAGE;
    if (tests_link)
        return link_test(&config, &link) ? output_done() : EXIT_FAILED;
    /* No core dump, and no debugger of the same user, gets at the keys. */
    if (leat_config_is_secure(&config))
        (void)prctl(PR_SET_DUMPABLE, 0);
    if (leat_node_check_security(&config, error, sizeof(error)) != LEAT_OK) {
        fprintf(stderr, "leatd: %s: %s\n", path, error);
        return EXIT_USAGE;
    }
    if (check && !fits_data_directory(&config, path))
        return EXIT_USAGE;
    if (check) {
        printf("%s is valid: node %u of %u\n", path, config.node_id, config.node_count);
        return output_done();
    }
    return run(&config);
}
