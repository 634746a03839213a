/* SPDX-License-Identifier: Apache-2.0
 *
 * leat config init: one configuration file for each host of a new cluster. The node's own parser
 * checks every file before any gets its name. One thread. Tests: tests/system/tools/test_setup.py.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/text/endpoint.h"
#include "setup/leat_cert.h"
#include "common/leat_cli.h"
#include "node/config.h"

#define WORD_BYTES LEAT_CONFIG_TEXT_BYTES

static const char help[] =
    "usage: leat config init --hosts A,B,C [--dir DIR] [OPTION...]\n"
    "\n"
    "Writes DIR/node1.yaml and so on for a new cluster, one file for each host. It overwrites\n"
    "nothing. Install each file on its host as /etc/leat/leat.yaml.\n"
    "\n"
    "Links are encrypted. The command also writes a CA, DIR/ca.crt and DIR/ca.key, and for each\n"
    "node DIR/nodeN.crt and DIR/nodeN.key. A host needs its own two and ca.crt in /etc/leat.\n"
    "\n"
    "  --hosts A,B,C       1, 3, 5 or 7 IPv4 addresses; with udp also names. :PORT may follow\n"
    "  --dir DIR           where the files go [.]\n"
    "  --net KIND          udp, af_packet, af_xdp or pci [udp]\n"
    "  --interface NAME    the interface or the card's PCI address; one, or one for each host\n"
    "  --racks A,B,C       the rack of each host\n"
    "  --mtu N             the MTU of the whole path [1500]\n"
    "  --cores 2,3         dedicated cores, one for each worker; selects the rack profile\n"
    "  --data-dir DIR      [/var/lib/leat/data]\n"
    "  --metrics ADDR:PORT serve Prometheus metrics there, such as :9400 [off]\n"
    "  --no-encrypt        leave the links in cleartext\n"
    "\n"
    "examples:\n"
    "  leat config init --hosts db1,db2,db3\n"
    "  leat config init --hosts 10.0.0.1,10.0.0.2,10.0.0.3 --net pci --interface 0000:3b:00.0 \\\n"
    "      --cores 2,3 --mtu 9000\n";

struct words {
    char items[LEAT_CONFIG_IDS_MAX][WORD_BYTES];
    unsigned count;
};

struct plan {
    struct cli_common common;
    struct words hosts, interfaces, racks, cores;
    const char *dir, *net, *data_dir, *metrics;
    uint64_t mtu;
    bool no_encrypt;
    struct leat_uuid uuid;
    char cluster[LEAT_UUID_TEXT_BYTES];
};

static int words_read(const struct cli_common *common, const char *option,
                      const struct cli_list *list, struct words *words)
{
    for (unsigned i = 0; i < list->count; i++) {
        for (const char *at = list->items[i]; *(at += strspn(at, ", ")); at += strcspn(at, ", ")) {
            size_t length = strcspn(at, ", ");
            if (words->count == LEAT_CONFIG_IDS_MAX || length >= WORD_BYTES)
                return cli_usage(common, "--%s has too many values, or one that is too long",
                                 option);
            (void)snprintf(words->items[words->count++], WORD_BYTES, "%.*s", (int)length, at);
        }
    }
    return CLI_OK;
}

/* ---- one file ---- */

/* In single quotes YAML reads every character as itself. */
static void put_quoted(FILE *file, const char *before, const char *text, const char *after)
{
    (void)fprintf(file, "%s'", before);
    for (; *text; text++)
        (void)fputs(*text == '\'' ? "''" : (const char[]){*text, 0}, file);
    (void)fprintf(file, "'%s", after);
}

static void put_node(FILE *file, const struct plan *plan, unsigned index)
{
    struct leat_endpoint given = {0};
    struct in_addr address;
    const char *host = plan->hosts.items[index]; /* the check of the file refuses a malformed one */
    if (leat_split_endpoint(host, &given))
        host = given.host;
    (void)fprintf(file, "  - {id: %u, ", index + 1);
    put_quoted(file, inet_pton(AF_INET, host, &address) == 1 ? "ip: " : "host: ", host, "");
    if (given.has_port)
        (void)fprintf(file, ", port: %u", given.port);
    if (plan->racks.count > 0)
        put_quoted(file, ", rack: ", plan->racks.items[index], "");
    (void)fputs("}\n", file);
}

static void put_file(FILE *file, const struct plan *plan, unsigned index)
{
    (void)fprintf(file,
                  "# Node %u of a Leat cluster. man leat.yaml explains every key.\n"
                  "cluster: %s\nnode: %u\nnodes:\n",
                  index + 1, plan->cluster, index + 1);
    for (unsigned i = 0; i < plan->hosts.count; i++)
        put_node(file, plan, i);
    (void)fputs(plan->cores.count > 0
                    ? "\nprofile: rack\n"
                    : "\n# With dedicated cores (worker.lcores), \"rack\" has lower latency and "
                      "fails over faster.\nprofile: development\n",
                file);
    put_quoted(file, "\nnet:\n  kind: ", plan->net, "\n");
    if (plan->interfaces.count > 0)
        put_quoted(file,
                   "  interface: ", plan->interfaces.items[plan->interfaces.count > 1 ? index : 0],
                   "\n");
    (void)fprintf(file, "  mtu: %" PRIu64 "\n", plan->mtu);
    if (strcasecmp(plan->net, "pci") == 0)
        (void)fputs("  huge_pages: true\n", file);
    if (plan->no_encrypt)
        (void)fputs("  cleartext: true\n", file);
    put_quoted(file, "\nstorage:\n  data_dir: ", plan->data_dir, "\n");
    (void)fputs("\nmemory:\n  arena_dir: /dev/shm/leat\n", file);
    if (plan->cores.count > 0)
        (void)fprintf(file, "\nworker:\n  count: %u\n", plan->cores.count);
    for (unsigned i = 0; i < plan->cores.count; i++)
        (void)fprintf(file, "%s%s%s", i == 0 ? "  lcores: [" : ", ", plan->cores.items[i],
                      i + 1 == plan->cores.count ? "]\n" : "");
    if (!plan->no_encrypt)
        (void)fprintf(file,
                      "\n# The paths are relative to this file.\n"
                      "security:\n  ca: ca.crt\n  certificate: node%u.crt\n  key: node%u.key\n",
                      index + 1, index + 1);
    if (plan->metrics)
        put_quoted(file, "\nmetrics:\n  listen: ", plan->metrics, "\n");
    (void)fputs("\n# Who may use the node besides root and its own user, by number.\n"
                "# clients:\n#   gids: [990]\n",
                file);
}

static const char *file_path(const struct plan *plan, unsigned index, const char *suffix,
                             char path[PATH_MAX])
{
    (void)snprintf(path, PATH_MAX, "%s/node%u.yaml%s", plan->dir, index + 1, suffix);
    return path;
}

static int file_prepare(const struct plan *plan, unsigned index)
{
    static struct leat_config config;
    char path[PATH_MAX];
    char error[512] = "";
    if (access(file_path(plan, index, "", path), F_OK) == 0)
        return cli_fail(CLI_FAILED, LEAT_EEXISTS,
                        "config init: %s exists: name another --dir, or delete the file", path);
    FILE *file = fopen(file_path(plan, index, ".new", path), "we");
    if (file)
        put_file(file, plan, index);
    if (!file || fclose(file) != 0)
        return cli_fail(CLI_FAILED, LEAT_EIO, "config init: cannot write %s: %s", path,
                        strerror(errno));
    if (leat_config_read(path, &config, error, sizeof(error)) == LEAT_OK)
        return CLI_OK;
    const char *reason =
        strncmp(error, path, strlen(path)) == 0 ? strchr(error + strlen(path), ' ') : NULL;
    return cli_usage(&plan->common, "%s", reason ? reason + 1 : error);
}

/* ---- all files ---- */

static void report(const struct plan *plan)
{
    char path[PATH_MAX];
    cJSON *root = cJSON_CreateObject();
    cJSON_AddStringToObject(root, "cluster", plan->cluster);
    cJSON_AddBoolToObject(root, "encrypted", !plan->no_encrypt);
    cJSON *nodes = cJSON_AddArrayToObject(root, "nodes");
    for (unsigned i = 0; i < plan->hosts.count; i++) {
        cJSON *node = cJSON_CreateObject();
        cli_add_number(node, "node", i + 1);
        cJSON_AddStringToObject(node, "host", plan->hosts.items[i]);
        cJSON_AddStringToObject(node, "config", file_path(plan, i, "", path));
        cJSON_AddItemToArray(nodes, node);
        if (!plan->common.json)
            printf("%s is for %s\n", path, plan->hosts.items[i]);
    }
    if (plan->common.json) {
        cli_put_json(root);
        return;
    }
    cJSON_Delete(root);
    printf(
        "\nCopy each file to its host as /etc/leat/leat.yaml.%s",
        plan->no_encrypt
            ? " Then run there, as root:\n"
            : " Put ca.crt and the node's own\n.crt and .key beside it. Keep ca.key off the hosts: "
              "it signs the certificates of new nodes.\nThen run on each host, as root:\n"
              "  chown leat /etc/leat/node*.key && chmod 600 /etc/leat/node*.key\n"
              "  ln -sf /etc/leat/node[0-9]*.key /etc/leat/node.key\n");
    printf("  leat doctor\n"
           "  runuser -u leat -- leat format --config /etc/leat/leat.yaml\n"
           "  systemctl enable --now leat\n");
}

/* Number 0 is the CA. */
static const char *key_path(const struct plan *plan, unsigned number, unsigned is_key,
                            char path[PATH_MAX])
{
    const char *suffix = is_key ? "key" : "crt";
    if (number == 0)
        (void)snprintf(path, PATH_MAX, "%s/ca.%s", plan->dir, suffix);
    else
        (void)snprintf(path, PATH_MAX, "%s/node%u.%s", plan->dir, number, suffix);
    return path;
}

/* Writes all certificates and keys, or none. */
static int keys_write(const struct plan *plan)
{
    char path[PATH_MAX];
    unsigned file_count = 2 * (plan->hosts.count + 1);
    for (unsigned i = 0; i < file_count; i++) {
        if (access(key_path(plan, i / 2, i % 2, path), F_OK) == 0)
            return cli_fail(CLI_FAILED, LEAT_EEXISTS,
                            "config init: %s exists: name another --dir, or delete the file", path);
    }
    int exit_code = cert_create_authority("config init", plan->dir, &plan->uuid);
    for (unsigned i = 0; i < plan->hosts.count && exit_code == CLI_OK; i++)
        exit_code = cert_issue_node("config init", plan->dir, &plan->uuid, i + 1);
    for (unsigned i = 0; i < file_count && exit_code != CLI_OK; i++)
        unlink(key_path(plan, i / 2, i % 2, path));
    return exit_code;
}

static int files_write(const struct plan *plan)
{
    char from[PATH_MAX];
    char to[PATH_MAX];
    int exit_code = CLI_OK;
    bool made_dir = mkdir(plan->dir, 0755) == 0;
    for (unsigned i = 0; i < plan->hosts.count && exit_code == CLI_OK; i++)
        exit_code = file_prepare(plan, i);
    if (exit_code == CLI_OK && !plan->no_encrypt)
        exit_code = keys_write(plan);
    for (unsigned i = 0; i < plan->hosts.count; i++) {
        file_path(plan, i, ".new", from);
        if (exit_code == CLI_OK && rename(from, file_path(plan, i, "", to)) != 0)
            exit_code = cli_fail(CLI_FAILED, LEAT_EIO, "config init: cannot write %s: %s", to,
                                 strerror(errno));
        unlink(from);
    }
    if (exit_code != CLI_OK && made_dir)
        rmdir(plan->dir);
    return exit_code;
}

static int plan_check(const struct plan *plan)
{
    const struct cli_common *common = &plan->common;
    unsigned count = plan->hosts.count;
    uint64_t core;
    if (count == 0)
        return cli_usage(common, "--hosts is missing, expected a list like db1,db2,db3");
    if (count % 2 == 0 || count > LEAT_MEMBERS_MAX)
        return cli_usage(common,
                         "--hosts lists %u hosts, expected 1, 3, 5 or 7; add others later with "
                         "leat node add",
                         count);
    if (plan->racks.count != 0 && plan->racks.count != count)
        return cli_usage(common, "--racks lists %u, expected one for each of the %u hosts",
                         plan->racks.count, count);
    if (plan->interfaces.count > 1 && plan->interfaces.count != count)
        return cli_usage(common, "--interface lists %u, expected one, or one for each of %u hosts",
                         plan->interfaces.count, count);
    if (strcasecmp(plan->net, "memif") == 0)
        return cli_usage(common, "memif connects the nodes of one host: use leat cluster up");
    if (plan->data_dir[0] != '/')
        return cli_usage(common, "--data-dir is '%s', expected an absolute path", plan->data_dir);
    for (unsigned i = 0; i < plan->cores.count; i++) {
        if (!cli_number(plan->cores.items[i], UINT16_MAX, &core))
            return cli_usage(common, "--cores has '%s', expected numbers like 2,3",
                             plan->cores.items[i]);
    }
    return CLI_OK;
}

int cli_config_init(int count, char **arguments)
{
    static struct plan plan = {.common = {.name = "config init", .help = help, .local = true},
                               .dir = ".",
                               .net = "udp",
                               .data_dir = "/var/lib/leat/data",
                               .mtu = 1500};
    struct words *const words[] = {&plan.hosts, &plan.interfaces, &plan.racks, &plan.cores};
    struct cli_list lists[4] = {{.count = 0}};
    const struct cli_option options[] = {
        {"hosts", CLI_LIST, &lists[0], NULL},
        {"interface", CLI_LIST, &lists[1], NULL},
        {"racks", CLI_LIST, &lists[2], NULL},
        {"cores", CLI_LIST, &lists[3], NULL},
        {"dir", CLI_TEXT, &plan.dir, NULL},
        {"net", CLI_TEXT, &plan.net, NULL},
        {"mtu", CLI_NUMBER, &plan.mtu, NULL},
        {"data-dir", CLI_TEXT, &plan.data_dir, NULL},
        {"metrics", CLI_TEXT, &plan.metrics, NULL},
        {"no-encrypt", CLI_FLAG, &plan.no_encrypt, NULL},
    };
    int exit_code =
        cli_read(&plan.common, options, sizeof(options) / sizeof(options[0]), count, arguments);
    if (plan.common.done)
        return exit_code;
    exit_code = cli_operands_at_most(&plan.common, 0, "only options; separate hosts by commas");
    for (unsigned i = 0; i < 4 && exit_code == CLI_OK; i++)
        exit_code = words_read(&plan.common, options[i].name, &lists[i], words[i]);
    if (exit_code == CLI_OK)
        exit_code = plan_check(&plan);
    if (exit_code != CLI_OK)
        return exit_code;
    if (leat_uuid_random(&plan.uuid) != LEAT_OK)
        return cli_fail(CLI_FAILED, LEAT_ESYSTEM,
                        "config init: the kernel gives no random numbers");
    leat_uuid_format(&plan.uuid, plan.cluster);
    exit_code = files_write(&plan);
    if (exit_code == CLI_OK)
        report(&plan);
    return exit_code;
}
