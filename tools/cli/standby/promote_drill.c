/* SPDX-License-Identifier: Apache-2.0
 *
 * A drill runs with a copy of the node's configuration, in which everything that the node writes
 * has another place. So the real data directory stays empty, and no program finds the drill at the
 * real socket. See promote.h.
 */
#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <yaml.h>

#include "standby/promote.h"

#define DRILL_PATH_BYTES (PATH_MAX + 32)
#define DRILL_HEAD       "# Written by leat standby promote --drill.\n"

static const char *path_in(const char *directory, const char *name, char path[DRILL_PATH_BYTES])
{
    (void)snprintf(path, DRILL_PATH_BYTES, "%s/%s", directory, name);
    return path;
}

/* ---- the directory ---- */

static bool is_within(const char *path, const char *directory)
{
    char real[PATH_MAX];
    size_t length = realpath(directory, real) ? strlen(real) : 0;
    return length > 0 && strncmp(path, real, length) == 0 &&
           (path[length] == '/' || path[length] == 0);
}

static bool is_empty(const char *path)
{
    DIR *listing = opendir(path);
    bool is_empty = listing != NULL;
    for (const struct dirent *entry; is_empty && (entry = readdir(listing));)
        is_empty = strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0 ||
                   strcmp(entry->d_name, "lost+found") == 0;
    if (listing)
        closedir(listing);
    return is_empty;
}

static bool has_unfinished_drill(const char *path)
{
    char name[DRILL_PATH_BYTES], head[sizeof(DRILL_HEAD) - 1];
    FILE *file = fopen(path_in(path, "leat.yaml", name), "re");
    if (!file)
        return false;
    size_t length = fread(head, 1, sizeof(head), file);
    (void)fclose(file);
    path_in(path, "data", name);
    return memcmp(head, DRILL_HEAD, length) == 0 &&
           (access(name, F_OK) != 0 || is_empty(name) || leat_adoption_is_interrupted(name));
}

static int place_make(const struct leat_config *config, const char *path, char real[PATH_MAX],
                      struct standby_directory *directory)
{
    bool is_new = mkdir(path, 0755) == 0;
    if ((!is_new && errno != EEXIST) || !realpath(path, real))
        return standby_fail(directory->error, LEAT_ESYSTEM, "cannot create %s: %s", path,
                            strerror(errno));
    if (is_within(real, config->data_dir) || is_within(real, directory->path)) {
        if (is_new)
            (void)rmdir(path);
        return standby_fail(directory->error, LEAT_EINVAL,
                            "--drill %s lies in storage.data_dir or in the standby's directory: "
                            "name a directory beside them",
                            path);
    }
    if (!is_empty(real) && !has_unfinished_drill(real))
        return standby_fail(directory->error, LEAT_EEXISTS,
                            "%s is not empty: a drill needs a new or empty directory", path);
    return LEAT_OK;
}

/* ---- the configuration ---- */

static int scalar_add(yaml_document_t *document, const char *text)
{
    return yaml_document_add_scalar(document, NULL, (yaml_char_t *)text, -1, YAML_ANY_SCALAR_STYLE);
}

static yaml_node_pair_t *pair_find(yaml_document_t *document, int mapping, const char *key)
{
    const yaml_node_t *node = yaml_document_get_node(document, mapping);
    if (!node || node->type != YAML_MAPPING_NODE)
        return NULL;
    for (yaml_node_pair_t *pair = node->data.mapping.pairs.start;
         pair < node->data.mapping.pairs.top; pair++) {
        const yaml_node_t *name = yaml_document_get_node(document, pair->key);
        if (name->type == YAML_SCALAR_NODE && strcmp((char *)name->data.scalar.value, key) == 0)
            return pair;
    }
    return NULL;
}

/* A node's id is never 0, which stands for a failure. */
static bool pair_set(yaml_document_t *document, int parent, const char *key, int value)
{
    yaml_node_pair_t *pair = pair_find(document, parent, key);
    if (pair && value != 0) {
        pair->value = value;
        return true;
    }
    int name = value != 0 ? scalar_add(document, key) : 0;
    return name != 0 && yaml_document_append_mapping_pair(document, parent, name, value);
}

/* `section` NULL: the key is at the top. An empty `text` sets nothing. */
static bool key_set(yaml_document_t *document, const char *section, const char *key,
                    const char *text)
{
    const int root = 1;
    if (!text[0])
        return true;
    const yaml_node_pair_t *pair = section ? pair_find(document, root, section) : NULL;
    int mapping = pair ? pair->value : root;
    if (section &&
        (!pair || yaml_document_get_node(document, mapping)->type != YAML_MAPPING_NODE)) {
        mapping = yaml_document_add_mapping(document, NULL, YAML_ANY_MAPPING_STYLE);
        if (!pair_set(document, root, section, mapping))
            return false;
    }
    return pair_set(document, mapping, key, scalar_add(document, text));
}

/* Relative paths begin at the file, so those that stay are made absolute. */
static bool paths_set(yaml_document_t *document, const struct leat_config *config)
{
    char arenas[DRILL_PATH_BYTES];
    const yaml_node_t *root = yaml_document_get_root_node(document);
    return root && root->type == YAML_MAPPING_NODE && key_set(document, NULL, "drill", "true") &&
           key_set(document, NULL, "socket", "leat.sock") &&
           key_set(document, "storage", "data_dir", "data") &&
           key_set(document, "memory", "arena_dir", path_in(config->arena_dir, "drill", arenas)) &&
           key_set(document, "log", "file", config->log_file[0] ? "leatd.log" : "") &&
           key_set(document, "log", "audit", config->audit_file[0] ? "audit.log" : "") &&
           key_set(document, "net", "memif_dir",
                   config->net == LEAT_NET_MEMIF ? config->memif_dir : "") &&
           key_set(document, "security", "ca", config->security.ca) &&
           key_set(document, "security", "certificate", config->security.certificate) &&
           key_set(document, "security", "key", config->security.key);
}

static bool document_read(const char *path, yaml_document_t *ret_document)
{
    yaml_parser_t parser;
    FILE *file = fopen(path, "re");
    bool is_read = file && yaml_parser_initialize(&parser);
    if (is_read) {
        yaml_parser_set_input_file(&parser, file);
        is_read = yaml_parser_load(&parser, ret_document);
        yaml_parser_delete(&parser);
    }
    if (file)
        (void)fclose(file);
    return is_read;
}

/* libyaml deletes a document when it writes it. */
static bool document_write(const char *path, yaml_document_t *document)
{
    yaml_emitter_t emitter;
    FILE *file = fopen(path, "we");
    bool is_written = file && fputs(DRILL_HEAD, file) >= 0 && yaml_emitter_initialize(&emitter);
    if (is_written) {
        yaml_emitter_set_output_file(&emitter, file);
        is_written = yaml_emitter_dump(&emitter, document) && yaml_emitter_flush(&emitter);
        yaml_emitter_delete(&emitter);
    } else {
        yaml_document_delete(document);
    }
    return file && fclose(file) == 0 && is_written;
}

int promote_configure_drill(struct leat_config *config, const char *path,
                            struct standby_directory *directory)
{
    char real[PATH_MAX], name[DRILL_PATH_BYTES];
    yaml_document_t document;
    int rc = place_make(config, path, real, directory);
    if (rc != LEAT_OK)
        return rc;
    if (!document_read(config->path, &document))
        return standby_fail(directory->error, LEAT_ECONFIG, "cannot read %s again", config->path);
    if (!paths_set(&document, config)) {
        yaml_document_delete(&document);
        return standby_fail(directory->error, LEAT_ECONFIG, "cannot copy %s", config->path);
    }
    if (!document_write(path_in(real, "leat.yaml", name), &document))
        return standby_fail(directory->error, LEAT_ESYSTEM, "cannot write %s: %s", name,
                            strerror(errno));
    return leat_config_read(name, config, directory->error, sizeof(directory->error));
}
