/* SPDX-License-Identifier: Apache-2.0
 *
 * The file of --bookmark, for leat tail and leat service events. Its first line names the log or
 * the topic. Each further line has a partition's bookmark, as 96 hexadecimal digits. A file with
 * just the bookmarks' bytes is read too. The file is replaced only after the records before it were
 * written to stdout, so a record may be printed twice but is never skipped. Functions that return
 * an int return an exit code, and have printed the error. Tests:
 * tests/system/topics/test_bookmarks.py.
 */
#ifndef LEAT_TOOLS_TAIL_BOOKMARKS_H
#define LEAT_TOOLS_TAIL_BOOKMARKS_H

#include "leat/bookmark.h"
#include "topic/leat_topic.h"

struct tail_bookmarks {
    const struct cli_common *common;
    const char *path; /* NULL: the option was not given */
    char title[LEAT_LONG_NAME_BYTES + 32];
    uint32_t count; /* that the file has; 0: it is missing */
    uint64_t looked_ns;
    bool is_ahead; /* the reader has given a record that was not printed: nothing more is stored */
    struct leat_bookmark all[LEAT_TOPIC_PARTITIONS_MAX];
};

int tail_bookmarks_load(const struct cli_common *common, const struct cli_tail_topic *options,
                        struct tail_bookmarks *bookmarks);

/* For the error of a reader's opening at the loaded bookmarks. */
int tail_bookmarks_refused(const struct tail_bookmarks *bookmarks, int error);

/* Stores the place of the reader that is not NULL, at most once a second unless `is_last`. */
int tail_bookmarks_store(struct tail_bookmarks *bookmarks, struct leat_reader *reader,
                         struct leat_topic_reader *topic_reader, bool is_last);

/* After a long wait with LEAT_ENONODE. CLI_OK: the check of a bookmark is not its cause. */
int tail_bookmarks_explain_wait(const struct tail_bookmarks *bookmarks,
                                const struct leat_client *client);

/* Reports the LEAT_EROLLBACK of a bookmark, with --json also on stdout. */
void tail_bookmarks_went_back(const struct tail_bookmarks *bookmarks, uint32_t partition,
                              uint64_t offset);

#endif
