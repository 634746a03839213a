leat_bookmark(3)

; SPDX-License-Identifier: Apache-2.0

# NAME

leat_bookmark - resume reading without missing a record

# SYNOPSIS

*#include <leat/bookmark.h>*

```
int leat_reader_bookmark(struct leat_reader *reader, struct leat_bookmark *ret_bookmark);
int leat_reader_open_at(struct leat_client *client, uint32_t log,
        const struct leat_bookmark *bookmark, struct leat_reader **ret_reader);
int leat_topic_reader_bookmarks(struct leat_topic_reader *reader,
        struct leat_bookmark *bookmarks, size_t max);
int leat_topic_reader_open_at(struct leat_topic *topic, const struct leat_bookmark *bookmarks,
        size_t count, struct leat_topic_reader **ret_reader);
```

# DESCRIPTION

A restore or a forced recovery can give offsets to other records. A program that stores its own place
in a log should therefore store a bookmark, not an offset. A reader that resumes at a bookmark either
misses nothing or gets LEAT_EROLLBACK.

*leat_reader_bookmark* returns the place of a durable reader, behind all that it has given. Store the
48 bytes as they are, together with the state that the records have built. They are valid on every
node, in every binding and in later releases. If the program has not processed the last records yet,
it may lower _offset_ to that of the first of them.

*leat_reader_open_at* opens a durable reader at a bookmark. Its first *leat_reader_next*(3) checks
that the log still has what was read. If not, that call gives LEAT_EROLLBACK, once. The program must
then undo the records from *leat_reader_offset*(3) on, and the reader goes on there. That offset is 0
if Leat cannot tell which records are left. A program that cannot undo records discards its state and
reads from the start.

A struct that is zero but for _offset_ is a bare offset. It gives LEAT_EROLLBACK only if the log ends
before it. Use that once, to move a program from offsets to bookmarks.

*leat_topic_reader_bookmarks* writes the bookmarks of the first _max_ partitions, and returns the
number of partitions. *leat_reader_bookmark* also takes the reader of one partition, from
*leat_topic_reader_of*(3).

*leat_topic_reader_open_at* opens a topic reader at _count_ bookmarks. Partitions that were added
since begin at offset 0. Each partition gives its own LEAT_EROLLBACK. So does a partition that the
topic no longer has, because it was restored to before it grew. Its *leat_topic_reader_of*(3) is NULL.

A service's events are records of the topic NAME.out (*leat_output*(3)), so these functions serve for
them too. *leat_bulk*(3) has the same for feeds.

# EXAMPLE

This adds the lengths of the new records to a total. A sum cannot undo a record, so after a rollback
it starts again.

```
struct state { uint64_t total; struct leat_bookmark place; } state = {0}; /* load it here */
struct leat_client *client;
struct leat_reader *reader;
struct leat_record record;
int rc = leat_attach(NULL, &client);
while (rc == LEAT_OK || rc == LEAT_EROLLBACK) {
	if (rc == LEAT_EROLLBACK)
		state = (struct state){0};
	rc = leat_reader_open_at(client, LEAT_DEFAULT_LOG, &state.place, &reader);
	if (rc != LEAT_OK)
		break;
	while ((rc = leat_reader_wait(reader, 1000000000, &record)) == LEAT_OK)
		state.total += record.length;
	if (rc == LEAT_EDEADLINE)
		leat_reader_bookmark(reader, &state.place); /* store the state here */
	leat_reader_close(reader);
}
```

# ERRORS

LEAT_EINVAL
	The reader is at the replicated level, or the bytes are not a bookmark.

LEAT_EAGAIN
	From *leat_reader_bookmark*: the reader has not found the start, the end or the time at which it
	was opened. Read first.

LEAT_ENONODE
	From the first *leat_reader_next*(3): the check waits for the log's leader, or for a restore to
	finish. Call again.

The opening functions also have the errors of *leat_reader_open*(3) and *leat_topic_reader_open*(3).

# SEE ALSO

*leat_reader*(3), *leat_consumer*(3)
