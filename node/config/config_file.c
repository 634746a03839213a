/* SPDX-License-Identifier: Apache-2.0
 *
 * Turns the configuration file into one YAML document. libyaml's time and memory grow faster than
 * its input, so the file's size and shape are checked against limits before the document is built.
 * Called once at start, any thread. Tests: tests/client/test_config.c.
 */
#include <stdlib.h>
#include <string.h>

#include "config_private.h"

/* A configuration with every key has about 600 tokens and is nested three levels deep. */
#define FILE_BYTES_MAX (1U << 20)
#define DEPTH_MAX      16U
#define ANCHORS_MAX    256U
#define ALIASES_MAX    256U
#define TOKENS_MAX     10000U

struct source {
    unsigned char *bytes;
    size_t length;
};

struct shape {
    unsigned depth, anchors, aliases, tokens;
};

static void shape_count(struct shape *shape, yaml_token_type_t type)
{
    bool opens = type == YAML_BLOCK_SEQUENCE_START_TOKEN ||
                 type == YAML_BLOCK_MAPPING_START_TOKEN || type == YAML_FLOW_SEQUENCE_START_TOKEN ||
                 type == YAML_FLOW_MAPPING_START_TOKEN;
    bool closes = type == YAML_BLOCK_END_TOKEN || type == YAML_FLOW_SEQUENCE_END_TOKEN ||
                  type == YAML_FLOW_MAPPING_END_TOKEN;
    shape->depth += opens;
    shape->depth -= closes && shape->depth > 0;
    shape->anchors += type == YAML_ANCHOR_TOKEN;
    shape->aliases += type == YAML_ALIAS_TOKEN;
    shape->tokens++;
}

static int shape_check(struct config_reader *reader, const struct shape *shape, size_t line)
{
    const struct {
        const char *what;
        unsigned count, most;
    } limits[] = {{"levels of nesting", shape->depth, DEPTH_MAX},
                  {"anchors", shape->anchors, ANCHORS_MAX},
                  {"aliases", shape->aliases, ALIASES_MAX},
                  {"YAML tokens", shape->tokens, TOKENS_MAX}};
    for (size_t i = 0; i < sizeof(limits) / sizeof(limits[0]); i++) {
        if (limits[i].count > limits[i].most)
            return config_fail(reader, line, "too many %s, expected at most %u", limits[i].what,
                               limits[i].most);
    }
    return LEAT_OK;
}

/* A syntax error ends the scan quietly: building the document reports it. */
static int check_limits(struct config_reader *reader, const struct source *source)
{
    yaml_parser_t parser;
    yaml_token_t token;
    struct shape shape = {0};
    int rc = LEAT_OK;
    bool ended = false;
    if (!yaml_parser_initialize(&parser))
        return config_fail(reader, 1, "out of memory");
    yaml_parser_set_input_string(&parser, source->bytes, source->length);
    while (rc == LEAT_OK && !ended && yaml_parser_scan(&parser, &token)) {
        shape_count(&shape, token.type);
        rc = shape_check(reader, &shape, token.start_mark.line + 1);
        ended = token.type == YAML_STREAM_END_TOKEN;
        yaml_token_delete(&token);
    }
    yaml_parser_delete(&parser);
    return rc;
}

static size_t line_of_offset(const struct source *source, size_t offset)
{
    size_t line = 1;
    for (size_t i = 0; i < offset && i < source->length; i++)
        line += source->bytes[i] == '\n';
    return line;
}

/* Text that is pasted from a web page brings these along. YAML would report some other error, or
 * take them as the first character of a path. They are looked for where a key or value begins. */
static int check_pasted(struct config_reader *reader, const struct source *source)
{
    static const struct {
        const char *bytes, *problem;
    } marks[] = {
        {"\u00a0", "a no-break space (U+00A0), expected an ordinary space"},
        {"\u201c", "a typographic quote, expected \" or '"},
        {"\u2018", "a typographic quote, expected \" or '"},
        {"```", "a Markdown code fence, expected only the YAML inside it"},
    };
    bool in_comment = false;
    bool may_begin = false; /* only spaces since the start of the line or a colon */
    for (size_t at = 0; at < source->length; at++) {
        unsigned char before = at > 0 ? source->bytes[at - 1] : '\n';
        in_comment = source->bytes[at] == '#' || (in_comment && before != '\n');
        bool begins = before == '\n' || before == ':' || (before == ' ' && may_begin);
        may_begin = begins && source->bytes[at] == ' ';
        if (in_comment || !begins)
            continue;
        for (size_t i = 0; i < sizeof(marks) / sizeof(marks[0]); i++) {
            size_t length = strlen(marks[i].bytes);
            if (length <= source->length - at &&
                memcmp(source->bytes + at, marks[i].bytes, length) == 0)
                return config_fail(reader, line_of_offset(source, at), "the line has %s",
                                   marks[i].problem);
        }
    }
    return LEAT_OK;
}

static bool is_indented_by_tab(const struct source *source, size_t line)
{
    size_t at = 0;
    for (; line > 1 && at < source->length; at++)
        line -= source->bytes[at] == '\n';
    while (at < source->length && (source->bytes[at] == ' ' || source->bytes[at] == 0))
        at++; /* zeros are the other half of a UTF-16 character */
    return at < source->length && source->bytes[at] == '\t';
}

static int fail_yaml(struct config_reader *reader, const yaml_parser_t *parser,
                     const struct source *source)
{
    size_t line = parser->error == YAML_READER_ERROR
                      ? line_of_offset(source, parser->problem_offset)
                      : parser->problem_mark.line + 1;
    if (parser->error == YAML_SCANNER_ERROR && is_indented_by_tab(source, line))
        return config_fail(reader, line, "the line is indented with a tab, expected spaces");
    return config_fail(reader, line, "not YAML (%s), expected YAML 1.1 in UTF-8",
                       parser->problem ? parser->problem : "out of memory");
}

/* A "---" with nothing after it is harmless. */
static int check_no_more(struct config_reader *reader, yaml_parser_t *parser,
                         const struct source *source)
{
    for (;;) {
        yaml_document_t next;
        if (!yaml_parser_load(parser, &next))
            return fail_yaml(reader, parser, source);
        const yaml_node_t *root = yaml_document_get_root_node(&next);
        bool ended = !root;
        bool has_content = root && !config_node_is_null(root);
        size_t line = next.start_mark.line + 1;
        yaml_document_delete(&next);
        if (has_content)
            return config_fail(reader, line, "a second document, expected one");
        if (ended)
            return LEAT_OK;
    }
}

static int load_document(struct config_reader *reader, const struct source *source,
                         yaml_document_t *ret_document)
{
    yaml_parser_t parser;
    int rc;
    if (!yaml_parser_initialize(&parser))
        return config_fail(reader, 1, "out of memory");
    yaml_parser_set_input_string(&parser, source->bytes, source->length);
    if (yaml_parser_load(&parser, ret_document)) {
        rc = check_no_more(reader, &parser, source);
        if (rc != LEAT_OK)
            yaml_document_delete(ret_document);
    } else {
        rc = fail_yaml(reader, &parser, source);
    }
    yaml_parser_delete(&parser);
    return rc;
}

/* Reads until the end of the file, or until the limit is exceeded. The file may be a pipe, so its
 * size is not known beforehand. False: out of memory. */
static bool read_source(FILE *file, struct source *source)
{
    for (size_t capacity = 8192; source->length <= FILE_BYTES_MAX; capacity *= 2) {
        unsigned char *grown = realloc(source->bytes, capacity);
        if (!grown) {
            free(source->bytes);
            return false;
        }
        source->bytes = grown;
        source->length += fread(grown + source->length, 1, capacity - source->length, file);
        if (source->length < capacity)
            break;
    }
    return true;
}

int config_load(struct config_reader *reader, FILE *file, yaml_document_t *ret_document)
{
    struct source source = {0};
    if (!read_source(file, &source))
        return config_fail(reader, 1, "out of memory");
    int rc = source.length > FILE_BYTES_MAX
                 ? config_fail(reader, 0,
                               "the file is larger than 1MiB, expected a configuration of at most "
                               "that size")
                 : check_limits(reader, &source);
    if (rc == LEAT_OK)
        rc = check_pasted(reader, &source);
    if (rc == LEAT_OK)
        rc = load_document(reader, &source, ret_document);
    free(source.bytes);
    return rc;
}
