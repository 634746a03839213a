/* SPDX-License-Identifier: Apache-2.0
 *
 * Between config.c (the document and its table of keys), config_yaml.c (a value to its field),
 * config_values.c (one scalar) and config_check.c (what ties several keys together).
 */
#ifndef LEAT_NODE_CONFIG_PRIVATE_H
#define LEAT_NODE_CONFIG_PRIVATE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <yaml.h>

#include "base/text/parse.h"
#include "leat/error.h"
#include "node/config.h"

#define CONFIG_NO_FIELD SIZE_MAX /* the profile, which the reader keeps */

enum config_type {
    CONFIG_UUID,
    CONFIG_UNSIGNED,
    CONFIG_SIGNED, /* low and high as int64_t */
    CONFIG_SIZE,
    CONFIG_TIME,
    CONFIG_RANGE, /* [time, time] */
    CONFIG_BOOL,
    CONFIG_CHOICE, /* one of `choices`; the number is its place */
    CONFIG_IPV4,
    CONFIG_NETMASK,
    CONFIG_WORD,
    CONFIG_PATH,
    CONFIG_IDS, /* a list of numbers; `at` is its count, `at_2` the list */
    CONFIG_NODES,
};

struct config_key {
    const char *section; /* "": the top level */
    const char *name;
    enum config_type type;
    bool required;
    size_t bytes; /* of the field */
    size_t at;    /* in struct leat_config */
    size_t at_2;
    uint64_t low, high;
    uint64_t development, rack; /* defaults */
    uint64_t development_2, rack_2;
    const char *const *choices;
    uint64_t bare_low; /* a smaller size without a unit, other than 0, is taken for a mistake */
    bool per_second;   /* the size may end with "/s" */
};

/* Where a key of the file was found; line 0: it was not, and its default holds. */
struct config_reader {
    const char *path;                       /* as the caller named it: begins every error */
    char directory[LEAT_CONFIG_TEXT_BYTES]; /* absolute, of the file: relative paths begin here */
    struct leat_config *config;
    char *error;
    unsigned error_bytes;
    size_t *lines;    /* by place in the table of keys */
    uint64_t profile; /* place in its choices */
    size_t nodes_line;
    size_t node_lines[LEAT_NODES_MAX];
};

#define CONFIG_EXPECTED_BYTES 96u

/* Writes "FILE:LINE: ...", or "FILE: ..." for line 0, and returns LEAT_ECONFIG. */
int config_fail(struct config_reader *reader, size_t line, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* The line of a key, or `otherwise` when its default holds. */
size_t config_line(const struct config_reader *reader, const char *section, const char *name,
                   size_t otherwise);

/* config_file.c. Returns 0, with a document that the caller deletes, or LEAT_ECONFIG. */
int config_load(struct config_reader *reader, FILE *file, yaml_document_t *ret_document);

/* What a YAML node is. */
size_t config_node_line(const yaml_node_t *node);
const char *config_node_text(const yaml_node_t *node);
bool config_node_is_text(const yaml_node_t *node);
bool config_node_is_quoted(const yaml_node_t *node);
bool config_node_is_null(const yaml_node_t *node);
const char *config_node_found(const yaml_node_t *node, char buffer[48]);
int config_fail_found(struct config_reader *reader, const yaml_node_t *node, const char *name,
                      const char *expected);

/* What a key takes, as an error says it. */
const char *config_expected(const struct config_key *key, char buffer[CONFIG_EXPECTED_BYTES]);

/* Reads a key's value into its field. Returns 0 or LEAT_ECONFIG. */
int config_read_value(struct config_reader *reader, yaml_document_t *document,
                      const yaml_node_t *node, const struct config_key *key);

/* Each reads the whole text or returns false and writes nothing. */
bool config_value_unsigned(const char *text, uint64_t *ret_value);
bool config_value_signed(const char *text, int64_t *ret_value);
bool config_value_ipv4(const char *text, uint32_t *ret_ipv4);
bool config_value_netmask(const char *text, uint32_t *ret_netmask);
bool config_value_mac(const char *text, uint8_t ret_mac[6]);
bool config_value_rack(const char *text, char ret_rack[LEAT_RACK_BYTES]);

/* Defaults that do not fit what the file says give way to it. */
void config_fit(struct config_reader *reader);
/* Rules over several keys. Returns 0 or LEAT_ECONFIG. */
int config_check(struct config_reader *reader);
bool config_is_pci_address(const char *text);

/* ---- config_addresses.c ---- */

/* Sets the node's `host`, or its `ipv4` if the text is an address. */
bool config_value_host(const char *text, struct leat_config_node *node);
bool config_same_address(const struct leat_config_node *one, const struct leat_config_node *other);
int config_check_addresses(struct config_reader *reader);

/* config_net.c */
int config_check_link(struct config_reader *reader);

/* config_listen.c */
int config_check_listen(struct config_reader *reader);

#endif
