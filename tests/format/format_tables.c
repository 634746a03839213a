/* SPDX-License-Identifier: Apache-2.0
 *
 * The byte tables of docs/internals/format.md, made from the structs. `format_tables FILE` compares
 * (TAP: a test per struct, and one for the numbers), `format_tables --rewrite FILE` puts them in. A
 * table stands between
 * `<!-- table NAME -->` and `<!-- end -->`. Fields must cover a struct without gap or overlap.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/local/arena.h"
#include "base/local/trace.h"
#include "base/layout/base_frame.h"
#include "base/local/control.h"
#include "base/layout/frame.h"
#include "base/layout/message.h"
#include "base/local/ring.h"
#include "dataplane/wire.h"
#include "dataplane/wire_items.h"
#include "base/layout/segment_index.h"
#include "field.h"
#include "storage/format.h"

#define TEXT_BYTES (256u << 10)

struct table {
    const char *name;
    size_t bytes;
    const struct field *fields;
    size_t count;
};

#define TABLE(type)                                                                                \
    {                                                                                              \
#type, sizeof(struct type), type##_fields,                                                 \
            sizeof(type##_fields) / sizeof(type##_fields[0])                                       \
    }

#include "fields.h"
#include "fields_cut.h"
#include "fields_fitness.h"
#include "fields_link.h"
#include "fields_membership.h"
#include "fields_sealed.h"
#include "fields_standby.h"
#include "fields_topics.h"
#include "fields_txn.h"
#include "numbers.h"

static const struct table tables[] = {
    TABLE(leat_frame),
    TABLE(leat_term_payload),
    TABLE(leat_session_payload),
    TABLE(leat_trim_payload),
    TABLE(leat_fence_payload),
    TABLE(leat_refused_payload),
    TABLE(leat_catalogue_payload),
    TABLE(leat_log_config),
    TABLE(leat_replica),
    TABLE(leat_cluster_payload),
    TABLE(leat_node_row),
    TABLE(leat_node_address),
    TABLE(leat_placement_row),
    TABLE(leat_base_head),
    TABLE(leat_base_member),
    TABLE(leat_session_row),
    TABLE(leat_session_closed),
    TABLE(leat_catalogue_row),
    TABLE(leat_identity),
    TABLE(leat_founding_record),
    TABLE(leat_journal_record),
    TABLE(leat_journal_entry),
    TABLE(leat_vote_slot),
    TABLE(leat_vote_witness),
    TABLE(leat_index_head),
    TABLE(leat_index_row),
    TABLE(leat_peer_pin),
    TABLE(leat_peer_mark),
    TABLE(leat_vote),
    TABLE(leat_vote_replica),
    TABLE(leat_arena_header),
    TABLE(leat_arena_leadership),
    TABLE(leat_arena_history),
    TABLE(leat_arena_readers),
    TABLE(leat_trace_header),
    TABLE(leat_trace_event),
    TABLE(leat_ring_client),
    TABLE(leat_ring_node),
    TABLE(leat_ring_record),
    TABLE(leat_batch_item),
    TABLE(leat_completion),
    TABLE(leat_control_request),
    TABLE(leat_control_reply),
    TABLE(leat_cluster_request),
    TABLE(leat_wire_header),
    TABLE(leat_message),
    TABLE(leat_run),
    TABLE(leat_wire_hello),
    TABLE(leat_wire_heartbeat),
    TABLE(leat_wire_led),
    TABLE(leat_wire_forward),
    TABLE(leat_wire_forwarded),
    TABLE(leat_wire_admin),
    TABLE(leat_wire_administered),
    TABLE(leat_wire_tail),
    TABLE(leat_wire_tail_reply),
    TABLE(leat_wire_repair),
    TABLE(leat_wire_repair_data),
    TABLE(leat_wire_operate),
    TABLE(leat_wire_operated),
    TABLE(leat_wire_probe),
    TABLE(leat_wire_report),
    TABLE(leat_txn_name),
    TABLE(leat_part_head),
    TABLE(leat_participant),
    TABLE(leat_part_item),
    TABLE(leat_decide_payload),
    TABLE(leat_base_txn),
    TABLE(leat_part_bar),
    TABLE(leat_part_row),
    TABLE(leat_wire_note),
    TABLE(leat_wire_conflict),
    TABLE(leat_sealed_header),
    TABLE(leat_handshake_header),
    TABLE(leat_wire_replica),
    TABLE(leat_wire_usage),
    TABLE(leat_wire_copy),
    TABLE(leat_wire_figures),
    TABLE(leat_wire_figure),
    TABLE(leat_link_trailer),
    TABLE(leat_link_report),
    TABLE(leat_wire_fitness),
    TABLE(leat_wire_route),
    TABLE(leat_wire_times),
    TABLE(leat_wire_way),
    TABLE(leat_wire_train),
    TABLE(leat_wire_relay),
    TABLE(leat_wire_cut),
    TABLE(leat_cut_row),
    TABLE(leat_hold),
    TABLE(leat_wire_logs),
    TABLE(leat_wire_item),
    TABLE(leat_topic_payload),
    TABLE(leat_topic_request),
    TABLE(leat_label_row),
    TABLE(leat_title_row),
    TABLE(leat_founding),
    TABLE(leat_base_digest),
    TABLE(leat_tier_payload),
    TABLE(leat_tier_range),
    TABLE(image_head),
    TABLE(image_manifest),
    TABLE(standby_cut),
    TABLE(standby_node),
    TABLE(standby_log),
    TABLE(standby_greeting),
    TABLE(standby_range),
};
#define TABLE_COUNT (sizeof(tables) / sizeof(tables[0]))

static bool table_is_whole(const struct table *table)
{
    size_t at = 0;
    for (size_t i = 0; i < table->count; i++) {
        if (table->fields[i].offset != at)
            return false;
        at += table->fields[i].bytes;
    }
    return at == table->bytes;
}

static size_t table_print(const struct table *table, char *to, size_t room)
{
    size_t used =
        (size_t)snprintf(to, room, "| byte | size | field | meaning |\n|---|---|---|---|\n");
    for (size_t i = 0; i < table->count; i++)
        used += (size_t)snprintf(to + used, room - used, "| %zu | %zu | %s | %s |\n",
                                 table->fields[i].offset, table->fields[i].bytes,
                                 table->fields[i].name, table->fields[i].meaning);
    used += (size_t)snprintf(to + used, room - used, "| %zu | | | end |\n", table->bytes);
    return used;
}

/* ---- numbers ---- */

struct number {
    const char *name;
    uint64_t value;
};

#define AS_NUMBER(name) {#name, (uint64_t)(name)},
#define AS_CASE(name)   case name:
#define AS_ENUM(type, shift, prefix, list, sums)                                                   \
    static const struct number type##_numbers[] = {list(AS_NUMBER){NULL, 0}};                      \
    static void type##_is_whole(enum type value)                                                   \
    {                                                                                              \
        switch (value) {                                                                           \
            list(AS_CASE) sums break;                                                              \
        }                                                                                          \
    }
ENUMS(AS_ENUM)

static size_t enum_print(const char *type, const struct number *numbers, unsigned shift,
                         size_t prefix_bytes, char *to, size_t room)
{
    size_t used = (size_t)snprintf(to, room, "| enum %s%s |", type, shift ? ", high half" : "");
    for (; numbers->name; numbers++)
        used += (size_t)snprintf(to + used, room - used, " %llu %s%s",
                                 (unsigned long long)(numbers->value >> shift),
                                 numbers->name + prefix_bytes, numbers[1].name ? "," : " |\n");
    return used;
}

static size_t mark_print(const char *name, uint64_t magic, unsigned version, char *to, size_t room)
{
    size_t used = (size_t)snprintf(to, room, "| %s |", name);
    if (magic != 0)
        used += (size_t)snprintf(to + used, room - used, " begins with 0x%llx,",
                                 (unsigned long long)magic);
    return used + (size_t)snprintf(to + used, room - used, " version %u |\n", version);
}

static size_t numbers_print(char *to, size_t room)
{
    size_t used = (size_t)snprintf(to, room, "| of | numbers |\n|---|---|\n");
#define PRINT_ENUM(type, shift, prefix, list, sums)                                                \
    type##_is_whole((enum type)0);                                                                 \
    used += enum_print(#type, type##_numbers, shift, strlen(prefix), to + used, room - used);
#define PRINT_MARK(name, magic, version)                                                           \
    used += mark_print(name, magic, version, to + used, room - used);
    ENUMS(PRINT_ENUM)
    MARKS(PRINT_MARK)
    return used;
}

/* ---- the document ---- */

#define PART_COUNT (TABLE_COUNT + 1) /* the numbers are the last */

static const char *part_name(size_t part)
{
    return part < TABLE_COUNT ? tables[part].name : "numbers";
}

static size_t part_print(size_t part, char *to, size_t room)
{
    return part < TABLE_COUNT ? table_print(&tables[part], to, room) : numbers_print(to, room);
}

/* The place of a part's text in the document: [*begin, *end). */
static bool part_find(size_t part, char *text, char **begin, char **end)
{
    char mark[128];
    snprintf(mark, sizeof(mark), "<!-- table %s -->\n", part_name(part));
    char *at = strstr(text, mark);
    if (!at)
        return false;
    *begin = at + strlen(mark);
    *end = strstr(*begin, "<!-- end -->");
    return *end != NULL;
}

static char *file_read(const char *path)
{
    char *text = calloc(1, TEXT_BYTES);
    FILE *file = fopen(path, "r");
    if (!file || !text || fread(text, 1, TEXT_BYTES - 1, file) == 0) {
        perror(path);
        exit(1);
    }
    fclose(file);
    return text;
}

static void rewrite(const char *path, char *text)
{
    char *made = malloc(TEXT_BYTES), *begin, *end;
    char *out = malloc(TEXT_BYTES);
    for (size_t i = 0; i < PART_COUNT; i++) {
        if (!part_find(i, text, &begin, &end))
            continue;
        size_t bytes = part_print(i, made, TEXT_BYTES);
        size_t head = (size_t)(begin - text);
        memcpy(out, text, head);
        memcpy(out + head, made, bytes);
        strcpy(out + head + bytes, end);
        strcpy(text, out);
    }
    FILE *file = fopen(path, "w");
    if (!file || fputs(text, file) < 0 || fclose(file) != 0) {
        perror(path);
        exit(1);
    }
    free(made);
    free(out);
}

static int compare(char *text)
{
    char *made = malloc(TEXT_BYTES), *begin, *end;
    int failed = 0;
    printf("1..%zu\n", PART_COUNT);
    for (size_t i = 0; i < PART_COUNT; i++) {
        size_t bytes = part_print(i, made, TEXT_BYTES);
        bool whole = i == TABLE_COUNT || table_is_whole(&tables[i]);
        bool same = part_find(i, text, &begin, &end) && bytes == (size_t)(end - begin) &&
                    memcmp(made, begin, bytes) == 0;
        printf("%sok %zu - %s%s%s\n", whole && same ? "" : "not ", i + 1, part_name(i),
               whole ? "" : " has a gap", same ? "" : " differs from the document");
        failed |= !whole || !same;
    }
    free(made);
    return failed;
}

int main(int argc, char **argv)
{
    if (argc == 3 && strcmp(argv[1], "--rewrite") == 0) {
        rewrite(argv[2], file_read(argv[2]));
        return 0;
    }
    if (argc != 2) {
        fprintf(stderr, "usage: format_tables [--rewrite] docs/internals/format.md\n");
        return 2;
    }
    char *text = file_read(argv[1]);
    int status = compare(text);
    free(text);
    return status;
}
