/* SPDX-License-Identifier: Apache-2.0
 *
 * Describes a fault in one line, and tells a difference (SV4) from lost commands (SV9).
 * Tests: tests/apps/service/test_service_faults.py.
 */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "machine/machine.h"

#define QUOTE_BYTES   40u
#define QUOTE_CONTEXT 24u /* equal bytes before the first difference */

void fault_write(struct fault *fault, enum fault_kind kind, uint64_t offset, const char *format,
                 ...)
{
    va_list arguments;
    struct fault made = {.kind = kind, .offset = offset};
    va_start(arguments, format);
    vsnprintf(made.text, sizeof(made.text), format, arguments);
    va_end(arguments);
    for (char *at = made.text; *at; at++) {
        if ((unsigned char)*at < ' ' || (unsigned char)*at > '~')
            *at = *at == '\n' ? ' ' : '?';
    }
    *fault = made;
}

void fault_of_lost_output(struct fault *fault, uint64_t begin_offset, uint64_t end_offset)
{
    fault_write(fault, FAULT_LOST_OUTPUT, 0,
                "the outputs %" PRIu64 " to %" PRIu64 " were lost, and cannot be produced again",
                begin_offset, end_offset - 1);
    fault->output_offset = end_offset;
}

struct fault fault_by_member(const struct fault *fault, const struct member *member)
{
    struct fault named = *fault, words;
    fault_write(&words, FAULT_NONE, 0, "process %" PRIu32 " on %s: %s", member->pid, member->host,
                fault->text);
    memcpy(named.text, words.text, sizeof(named.text));
    return named;
}

struct quote {
    char text[QUOTE_BYTES + 32];
};

static struct quote quote_of(const struct output *output, struct span part, size_t from)
{
    struct quote quote;
    const struct tag *tag = &output->head.tag;
    const uint8_t *bytes = part.data;
    char shown[QUOTE_BYTES + 5] = "";
    size_t at = from;
    if (tag->kind == TAG_PLAIN)
        return (struct quote){"nothing"};
    if (tag->kind == TAG_RING_BYTES || tag->kind == TAG_DIGEST)
        return (struct quote){"direct replies"};
    if (tag->kind == TAG_CLOSED && tag->error == LEAT_EDIFFERS)
        return (struct quote){"a notice that a caller has got other direct replies"};
    if (tag->kind != TAG_REPLY && tag->kind != TAG_EVENT)
        return (struct quote){"a notice"};
    for (size_t used = 0; at < part.length && used < QUOTE_BYTES; at++)
        used +=
            (size_t)snprintf(shown + used, sizeof(shown) - used,
                             bytes[at] >= ' ' && bytes[at] <= '~' ? "%c" : "\\x%02x", bytes[at]);
    snprintf(quote.text, sizeof(quote.text), "%s \"%s%s%s\"",
             tag->kind == TAG_EVENT  ? "event"
             : tag->error != LEAT_OK ? "rejection"
                                     : "reply",
             from > 0 ? "..." : "", shown, at < part.length ? "..." : "");
    return quote;
}

static size_t quote_start(struct span a, struct span b)
{
    size_t same = 0;
    while (same < lesser(a.length, b.length) &&
           ((const uint8_t *)a.data)[same] == ((const uint8_t *)b.data)[same])
        same++;
    size_t start = same;
    for (size_t width = 0; start > 0 && width < QUOTE_CONTEXT;) {
        uint8_t byte = ((const uint8_t *)a.data)[--start];
        width += byte >= ' ' && byte <= '~' ? 1 : 4;
    }
    return start;
}

static bool has_other_commands(const struct machine *machine, const struct output_tag *own,
                               const struct output_tag *other)
{
    uint64_t offset = other->command_offset, end = machine->progress.offset;
    if (other->tag.kind == TAG_PLAIN)
        return false;
    if (own->tag.kind != TAG_PLAIN && own->command_offset == offset)
        return own->command_hash != other->command_hash;
    if (offset >= end) /* without an output of its own, the machine has had every command */
        return own->tag.kind == TAG_PLAIN;
    return offset >= machine->start_offset && end - offset <= MACHINE_HASHES &&
           machine->hashes[offset % MACHINE_HASHES] != other->command_hash;
}

void fault_of_mismatch(struct fault *fault, const struct machine *machine, struct output other,
                       const char *other_place)
{
    const struct output a = output_decode(produced_span(outbox_first(machine)));
    const struct output b = other;
    uint64_t output_offset = outbox_offset(machine);
    uint64_t offset = lesser(a.head.tag.kind != TAG_PLAIN ? a.head.command_offset : UINT64_MAX,
                             b.head.tag.kind != TAG_PLAIN ? b.head.command_offset : UINT64_MAX);
    bool shows_keys = span_equals(a.value, b.value) && !span_equals(a.key, b.key);
    struct span a_part = shows_keys ? a.key : a.value, b_part = shows_keys ? b.key : b.value;
    size_t from = quote_start(a_part, b_part);
    if (has_other_commands(machine, &a.head, &b.head))
        fault_write(fault, FAULT_LOST_COMMANDS, b.head.command_offset,
                    "output %" PRIu64 " stems from a command at offset %" PRIu64 " that was lost",
                    output_offset, b.head.command_offset);
    else if (a.head.tag.kind == TAG_DIGEST && b.head.tag.kind == TAG_DIGEST)
        fault_write(fault, FAULT_DIFFERENCE, a.head.tag.number,
                    "output %" PRIu64
                    " differs: the direct replies to the commands at offsets %" PRIu64
                    " to %" PRIu64 " have one digest here, and another %s",
                    output_offset, a.head.tag.number, offset - 1, other_place);
    else
        fault_write(fault, FAULT_DIFFERENCE, offset,
                    "%soutput %" PRIu64 " differs for the command at offset %" PRIu64
                    ": %s here, and %s %s",
                    shows_keys ? "the key of " : "", output_offset, offset,
                    quote_of(&a, a_part, from).text, quote_of(&b, b_part, from).text, other_place);
    fault->output_offset = output_offset;
}
