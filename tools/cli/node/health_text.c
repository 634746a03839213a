/* SPDX-License-Identifier: Apache-2.0
 *
 * See health_text.h.
 */
#include "node/health_text.h"

#include <inttypes.h>
#include <string.h>

#include "common/leat_view.h"
#include "node/health_compaction.h"

/* ---- what follows the node, link or log of a finding ---- */

static void put_node_list(const char *before, const struct cli_ids *ids, FILE *out)
{
    char text[CLI_IDS_TEXT_BYTES];
    fprintf(out, "%s node%s %s", before, ids->count > 1 ? "s" : "", cli_ids_text(ids, text));
}

static void put_nodes(const cJSON *finding, FILE *out)
{
    struct cli_ids ids = cli_ids_of(finding, "nodes");
    put_node_list(": on", &ids, out);
}

static void put_leaderless(const cJSON *finding, FILE *out)
{
    struct cli_ids awaited = cli_ids_of(finding, "awaited");
    struct cli_ids uncertain = cli_ids_of(finding, "uncertain");
    char text[CLI_IDS_TEXT_BYTES];
    if (uncertain.count == 0)
        return;
    if (awaited.count > 0) {
        put_node_list(": it awaits", &awaited, out);
        fprintf(out,
                ", which may have the only copy of its newest records; to give those up, run "
                "'leat damage accept --lost %s'",
                cli_ids_text(&awaited, text));
    } else {
        fprintf(out, ": if this lasts, run 'leat damage accept %" PRIu64 "'",
                cli_json_number(finding, "log"));
    }
    put_node_list(" on", &uncertain, out);
}

static void put_stalled(const cJSON *finding, FILE *out)
{
    unsigned writable = cli_ids_of(finding, "writable").count;
    uint64_t needed = cli_json_number(finding, "needed");
    if (writable < needed)
        fprintf(out, ": %u replicas can write, and it needs %" PRIu64, writable, needed);
    else
        fprintf(out, ": its appends do not commit");
}

static void put_keeper(const cJSON *finding, FILE *out)
{
    fprintf(out, ": see leat-keeper on node %" PRIu64, cli_json_number(finding, "leader"));
}

static void put_under_replicated(const cJSON *finding, FILE *out)
{
    fprintf(out, ": %u of %" PRIu64 " replicas", cli_ids_of(finding, "live").count,
            cli_json_number(finding, "wanted"));
}

static void put_crowded(const cJSON *finding, FILE *out)
{
    put_nodes(finding, out);
    if (cli_json_number(finding, "pinned"))
        fprintf(out, ", pinned by leat log move");
}

static void put_conflict(const cJSON *finding, FILE *out)
{
    const char *address = cli_json_string(finding, "address");
    fprintf(out, "%s%s %s", address[0] ? " at " : "", address, cli_json_string(finding, "text"));
}

static void put_certificate(const cJSON *finding, FILE *out)
{
    const char *cause = cli_json_string(finding, "cause");
    fputs(strcmp(cause, "rejected") == 0 ? ": it refuses this node's certificate; its log says why"
          : strcmp(cause, "revoked") == 0
              ? ": its certificate is revoked; give it a new one with leat cert issue"
              : ": this node does not trust its certificate; both need the same security.ca",
          out);
}

static void put_slow_disk(const cJSON *finding, FILE *out)
{
    char time[32];
    if (cli_json_number(finding, "stalls"))
        fputs(": many of its recent writes were slow", out);
    else
        fprintf(out, ": a write takes %s",
                cli_about_ns(cli_json_number(finding, "write_ns"), time));
}

/* The estimate does not include stalls and losses, so it is given only for a steady cause. */
static void put_slow_commits(const cJSON *finding, FILE *out)
{
    struct cli_ids nodes = cli_ids_of(finding, "nodes");
    const char *cause = cli_json_string(finding, "cause");
    uint64_t others = cli_json_number(finding, "log_count") - 1;
    char time[32];
    if (others > 0)
        fprintf(out, ", and %" PRIu64 " more", others);
    if (cli_json_number(finding, "steady"))
        fprintf(out, ": %s takes about %s", others > 0 ? "the slowest" : "a commit",
                cli_about_ns(cli_json_number(finding, "commit_ns"), time));
    else
        fputs(": commits are held up at times", out);
    if (strcmp(cause, "disk") == 0)
        fprintf(out, ", mostly because of the disk of node %" PRIu32, nodes.ids[0]);
    else if (strcmp(cause, "link") == 0)
        fprintf(out, ", mostly because of the link between nodes %" PRIu32 " and %" PRIu32,
                nodes.ids[0], nodes.ids[1]);
    else
        fprintf(out, "; see the load, disk and links of the leader, node %" PRIu32, nodes.ids[0]);
}

static const struct {
    void (*put)(const cJSON *finding, FILE *out);
    const char *text;
} details[HEALTH_PROBLEMS] = {
    [HEALTH_CONFLICT] = {.put = put_conflict},
    [HEALTH_CERTIFICATE] = {.put = put_certificate},
    [HEALTH_TOO_OLD] = {.text =
                            ": it runs a release before 0.6.0; install this one, and restart it"},
    [HEALTH_SLOW_DISK] = {.put = put_slow_disk},
    [HEALTH_LATE_LINK] = {.text = ": its round trip has grown"},
    [HEALTH_FLAPPING_LINK] = {.text = ": it fails again and again"},
    [HEALTH_LIMITED_LINK] = {.text = ": it loses datagrams under load"},
    [HEALTH_LEADERLESS] = {.put = put_leaderless},
    [HEALTH_STALLED] = {.put = put_stalled},
    [HEALTH_SLOW_COMMITS] = {.put = put_slow_commits},
    [HEALTH_BLOCKED] = {.text = ": see leat txn ls"},
    [HEALTH_UNDER_REPLICATED] = {.put = put_under_replicated},
    [HEALTH_BEHIND] = {.put = put_nodes},
    [HEALTH_DAMAGED] = {.put = put_nodes},
    [HEALTH_BACKLOG] = {.put = put_keeper},
    [HEALTH_UNCOMPACTED] = {.put = cli_compaction_health_put},
    [HEALTH_OBJECTS_LOST] = {.put = put_keeper},
    [HEALTH_CROWDED] = {.put = put_crowded},
};

/* ---- the line ---- */

static void put_subject(const cJSON *finding, FILE *out)
{
    struct cli_ids nodes = cli_ids_of(finding, "nodes");
    uint64_t id = nodes.count > 0 ? nodes.ids[0] : cli_json_number(finding, "node");
    (void)leat_json_integer(finding, &id);
    if (cJSON_HasObjectItem(finding, "log"))
        fprintf(out, "log %" PRIu64 ", %s", cli_json_number(finding, "log"),
                cli_json_string(finding, "name"));
    else if (nodes.count == 2)
        fprintf(out, "between nodes %" PRIu32 " and %" PRIu32, nodes.ids[0], nodes.ids[1]);
    else
        fprintf(out, "node %" PRIu64, id);
}

const char *cli_finding_text(enum health_problem problem, const cJSON *finding,
                             char text[CLI_FINDING_BYTES])
{
    text[0] = text[CLI_FINDING_BYTES - 1] = 0;
    FILE *out = fmemopen(text, CLI_FINDING_BYTES - 1, "w");
    if (!out)
        return text;
    put_subject(finding, out);
    if (details[problem].put)
        details[problem].put(finding, out);
    else if (details[problem].text)
        fputs(details[problem].text, out);
    (void)fclose(out);
    return text;
}
