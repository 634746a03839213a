leat_output(3)

; SPDX-License-Identifier: Apache-2.0

# NAME

leat_output - tell a replicated service's events from its replies

# SYNOPSIS

*#include <leat/output.h>*

```
int leat_output_decode(const struct leat_header *header, struct leat_output *output);
```

cc ... $(pkg-config --cflags --libs leat-service)

# DESCRIPTION

A service publishes its events, its replies and the library's own records in the topic NAME.out.
Read that at the durable level, with any reader, consumer or group.

*leat_output_decode* takes a record's first header. It returns 1 for an event, and 0 for any other
record. Set _output->size_ to the size of the struct first. Any thread may call it.

An event's key, value, offset and time are those of its record. _output->command_offset_ is the
offset of the record in NAME.in that caused it. _output->session_ is the session whose caller gets
the event too, or 0. To resume later, store the reader's bookmark (*leat_bookmark*(3)).

# ERRORS

LEAT_EROLLBACK
	An operator has made the output void from _output->void_offset_ up to this record. What the
	service publishes instead follows. One loss can have several such records.

LEAT_EINVAL
	An argument is not valid.

# EXAMPLE

```
struct leat_header header = {0};
struct leat_output output = {.size = sizeof(output)};
leat_reader_headers(reader, &header, 1);
if (leat_output_decode(&header, &output) == 1)
	fwrite(record.data, 1, record.length, stdout);
```

# SEE ALSO

*leat_server*(3), *leat_reader*(3), *leat_message*(3), docs/develop/services.md
