/* SPDX-License-Identifier: Apache-2.0
 *
 * See tail_bookmarks.h.
 */
#include "records/tail_bookmarks.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/system/now.h"
#include "base/text/line.h"

#define TITLE_START "leat bookmarks of "
#define DIGITS      (2 * sizeof(struct leat_bookmark))

static int fail_file(const struct tail_bookmarks *bookmarks, const char *verb)
{
    return cli_fail(CLI_FAILED, LEAT_ESYSTEM, "%s: cannot %s the bookmark file %s: %s",
                    bookmarks->common->name, verb, bookmarks->path, strerror(errno));
}

static int fail_because(const struct tail_bookmarks *bookmarks, const char *problem)
{
    return cli_fail(CLI_FAILED, LEAT_EINVAL, "%s: %s %s", bookmarks->common->name, bookmarks->path,
                    problem);
}

static int fail_contents(const struct tail_bookmarks *bookmarks)
{
    return fail_because(bookmarks, "is not a bookmark file, or is damaged: put it back from a "
                                   "copy, or give --bookmark a new name to begin at --from");
}

/* ---- loading ---- */

/* By name, because a restore can give a log another id. */
static int title_make(const struct cli_tail_topic *options, struct tail_bookmarks *bookmarks)
{
    const struct cli_common *common = bookmarks->common;
    struct leat_topic_info info = {.size = sizeof(info)};
    size_t count = 0, most = leat_limits()->logs_max;
    struct leat_log_entry *logs = options->topic ? NULL : calloc(most, sizeof(*logs));
    int rc = options->topic ? leat_topic_describe(common->socket, options->topic, &info, NULL, 0)
             : logs         ? leat_logs(common->socket, logs, most, &count)
                            : LEAT_ENOMEM;
    for (size_t i = 0; i < count && i < most; i++) {
        if (logs[i].log == options->log)
            memcpy(info.name, logs[i].name, sizeof(logs[i].name));
    }
    free(logs);
    if (rc == LEAT_OK && !info.name[0])
        rc = LEAT_ENOLOG;
    (void)snprintf(bookmarks->title, sizeof(bookmarks->title), TITLE_START "%s %s",
                   options->topic ? "topic" : "log", info.name);
    return rc == LEAT_OK ? CLI_OK : cli_fail_look(common, rc);
}

/* The next line that is not blank, without what an editor adds to it. */
static bool line_read(FILE *file, char *line, int bytes)
{
    size_t length = 0;
    while (length == 0 && fgets(line, bytes, file)) {
        length = strlen(line);
        const char *text = leat_line_text(line, &length);
        while (length > 0 && isspace((unsigned char)text[length - 1]))
            length--;
        for (; length > 0 && isblank((unsigned char)text[0]); length--)
            text++;
        memmove(line, text, length);
        line[length] = 0;
    }
    return length > 0;
}

static bool bookmark_parse(const char *line, struct leat_bookmark *ret_bookmark)
{
    uint8_t bytes[sizeof(*ret_bookmark)];
    if (strlen(line) != DIGITS || strspn(line, "0123456789abcdefABCDEF") != DIGITS)
        return false;
    for (size_t i = 0; i < sizeof(bytes); i++)
        bytes[i] = (uint8_t)strtoul((const char[]){line[2 * i], line[2 * i + 1], 0}, NULL, 16);
    memcpy(ret_bookmark, bytes, sizeof(bytes));
    return true;
}

/* The bytes that a program has got from a library. Opening the reader checks their fields. */
static int file_parse_bytes(FILE *file, uint32_t most, struct tail_bookmarks *bookmarks)
{
    if (fseek(file, 0, SEEK_SET) != 0)
        return fail_file(bookmarks, "read");
    size_t bytes = fread(bookmarks->all, 1, most * sizeof(*bookmarks->all), file);
    bool is_whole = bytes % sizeof(*bookmarks->all) == 0 &&
                    (bytes < most * sizeof(*bookmarks->all) || fgetc(file) == EOF);
    bookmarks->count = (uint32_t)(bytes / sizeof(*bookmarks->all));
    if (ferror(file))
        return fail_file(bookmarks, "read");
    return is_whole && bytes > 0 ? CLI_OK : fail_contents(bookmarks);
}

/* It has no title. A library's bookmark may look like text that has a problem. */
static int file_parse_other(FILE *file, uint32_t most, struct tail_bookmarks *bookmarks)
{
    char head[sizeof(bookmarks->title)];
    if (fseek(file, 0, SEEK_SET) != 0)
        return fail_file(bookmarks, "read");
    size_t bytes = fread(head, 1, sizeof(head) - 1, file);
    head[bytes] = 0;
    const char *text = head + (leat_has_bom(head, bytes) ? LEAT_BOM_BYTES : 0);
    if (ferror(file))
        return fail_file(bookmarks, "read");
    if (text + strspn(text, " \t\r\n") == head + bytes)
        return fail_because(bookmarks,
                            "is empty, so the place is lost: put it back from a copy, or "
                            "delete it to begin at --from");
    if (leat_is_utf16(head, bytes) && memmem(head, bytes, "l\0e\0a\0t", 7))
        return fail_because(bookmarks, LEAT_UTF16_ADVICE);
    return file_parse_bytes(file, most, bookmarks);
}

static int file_parse(FILE *file, uint32_t most, struct tail_bookmarks *bookmarks)
{
    char line[sizeof(bookmarks->title) + 2];
    if (!line_read(file, line, sizeof(line)) ||
        strncmp(line, TITLE_START, strlen(TITLE_START)) != 0)
        return file_parse_other(file, most, bookmarks);
    const char *problem = leat_line_problem(line, strlen(line), true, false);
    if (problem)
        return fail_because(bookmarks, problem);
    if (strcmp(line, bookmarks->title) != 0)
        return cli_fail(CLI_FAILED, LEAT_EINVAL,
                        "%s: %s has the bookmarks of %s, not of %s: give --bookmark another file",
                        bookmarks->common->name, bookmarks->path, line + strlen(TITLE_START),
                        bookmarks->title + strlen(TITLE_START));
    while (line_read(file, line, sizeof(line))) {
        if (bookmarks->count == most || !bookmark_parse(line, &bookmarks->all[bookmarks->count++]))
            return fail_contents(bookmarks);
    }
    if (ferror(file))
        return fail_file(bookmarks, "read");
    return bookmarks->count > 0 ? CLI_OK : fail_contents(bookmarks);
}

int tail_bookmarks_load(const struct cli_common *common, const struct cli_tail_topic *options,
                        struct tail_bookmarks *bookmarks)
{
    struct stat status;
    bookmarks->common = common;
    bookmarks->path = options->bookmark;
    if (!bookmarks->path)
        return CLI_OK;
    if (!bookmarks->path[0] || (lstat(bookmarks->path, &status) == 0 && !S_ISREG(status.st_mode)))
        return cli_usage(common, "--bookmark is '%s', expected a regular file or a new name",
                         bookmarks->path);
    int exit_code = title_make(options, bookmarks);
    if (exit_code != CLI_OK)
        return exit_code;
    FILE *file = fopen(bookmarks->path, "re");
    if (!file)
        return errno == ENOENT ? CLI_OK : fail_file(bookmarks, "read");
    exit_code = file_parse(file, options->topic ? LEAT_TOPIC_PARTITIONS_MAX : 1, bookmarks);
    (void)fclose(file);
    return exit_code;
}

int tail_bookmarks_refused(const struct tail_bookmarks *bookmarks, int error)
{
    return bookmarks->count > 0 && error == LEAT_EINVAL ? fail_contents(bookmarks)
                                                        : cli_fail_look(bookmarks->common, error);
}

/* ---- storing ---- */

static bool file_write(const struct tail_bookmarks *bookmarks, const char *path)
{
    (void)unlink(path); /* a killed command has left it */
    FILE *file = fopen(path, "wxe");
    if (!file)
        return false;
    (void)fprintf(file, "%s\n", bookmarks->title);
    for (uint32_t i = 0; i < bookmarks->count; i++) {
        for (size_t at = 0; at < sizeof(bookmarks->all[i]); at++)
            (void)fprintf(file, "%02x", ((const uint8_t *)&bookmarks->all[i])[at]);
        (void)fputc('\n', file);
    }
    bool is_written = fflush(file) == 0 && !ferror(file) && fsync(fileno(file)) == 0;
    return fclose(file) == 0 && is_written;
}

static int file_replace(const struct tail_bookmarks *bookmarks)
{
    char draft[PATH_MAX + 16];
    (void)snprintf(draft, sizeof(draft), "%s.leat-new", bookmarks->path);
    /* After a power cut, the file must not be ahead of output that went to a file. */
    if (fdatasync(STDOUT_FILENO) != 0 && (errno == EIO || errno == ENOSPC || errno == EDQUOT))
        return cli_fail(CLI_FAILED, LEAT_ESYSTEM, "%s: cannot write the output: %s",
                        bookmarks->common->name, strerror(errno));
    if (file_write(bookmarks, draft) && rename(draft, bookmarks->path) == 0)
        return CLI_OK;
    int exit_code = fail_file(bookmarks, "write");
    (void)unlink(draft);
    return exit_code;
}

int tail_bookmarks_store(struct tail_bookmarks *bookmarks, struct leat_reader *reader,
                         struct leat_topic_reader *topic_reader, bool is_last)
{
    static struct leat_bookmark taken[LEAT_TOPIC_PARTITIONS_MAX];
    if (!bookmarks->path || bookmarks->is_ahead)
        return CLI_OK;
    uint64_t now_ns = leat_now_ns(CLOCK_MONOTONIC);
    if (!is_last && bookmarks->looked_ns != 0 && now_ns - bookmarks->looked_ns < CLI_SECOND_NS)
        return CLI_OK;
    bookmarks->looked_ns = now_ns;
    if (fflush(stdout) != 0 || ferror(stdout))
        return CLI_OK; /* main() reports lost output */
    int rc = reader ? leat_reader_bookmark(reader, taken)
                    : leat_topic_reader_bookmarks(topic_reader, taken, LEAT_TOPIC_PARTITIONS_MAX);
    if (rc == LEAT_EAGAIN && !is_last)
        return CLI_OK;
    if (rc < 0)
        return cli_fail(CLI_FAILED, rc, "%s: %s is unchanged, because the start was not found: %s",
                        bookmarks->common->name, bookmarks->path, leat_error_text(rc));
    uint32_t count = reader ? 1 : (uint32_t)rc;
    if (count == bookmarks->count && memcmp(taken, bookmarks->all, count * sizeof(*taken)) == 0)
        return CLI_OK;
    memcpy(bookmarks->all, taken, count * sizeof(*taken));
    bookmarks->count = count;
    return file_replace(bookmarks);
}

int tail_bookmarks_explain_wait(const struct tail_bookmarks *bookmarks,
                                const struct leat_client *client)
{
    if (bookmarks->count == 0 ||
        leat_state(client, LEAT_STATE_NODE_UP | LEAT_STATE_NODE_SILENT) != LEAT_STATE_NODE_UP)
        return CLI_OK;
    return cli_fail(CLI_FAILED, LEAT_ENOLEADER,
                    "%s: cannot go on at the bookmark while a log has no leader or is being "
                    "restored: see leat health, and run the command again",
                    bookmarks->common->name);
}

void tail_bookmarks_went_back(const struct tail_bookmarks *bookmarks, uint32_t partition,
                              uint64_t offset)
{
    char place[32] = "";
    if (bookmarks->common->json && partition != CLI_NO_PARTITION)
        printf("{\"partition\":%" PRIu32 ",\"rollback_offset\":%" PRIu64 "}\n", partition, offset);
    else if (bookmarks->common->json)
        printf("{\"rollback_offset\":%" PRIu64 "}\n", offset);
    (void)fflush(stdout);
    if (partition != CLI_NO_PARTITION)
        (void)snprintf(place, sizeof(place), "partition %" PRIu32 ": ", partition);
    cli_say(CLI_FAILED,
            "%s: %sthe log no longer has what was read, as after a restore or a forced recovery: "
            "discard the earlier records from offset %" PRIu64 " on; going on there",
            bookmarks->common->name, place, offset);
}
