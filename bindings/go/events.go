// SPDX-License-Identifier: Apache-2.0

package leat

/*
#include "libleat.h"

struct decoded {
    int result;
    struct leat_output output;
};

// Go may not pass C a struct that points to Go's memory.
static struct decoded decode(char *name, size_t name_length, char *value, size_t value_length)
{
    struct decoded decoded = {.output.size = sizeof(decoded.output)};
    decoded.result = leat_output_decode(&(struct leat_header){name, name_length, value, value_length}, &decoded.output);
    return decoded;
}
*/
import "C"

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"time"
)

// An EventRecord is an event as the topic NAME.out holds it. Its bytes are those of its [Record].
type EventRecord struct {
	Event
	Offset        uint64
	Time          time.Time // the log time
	CommandOffset uint64    // of the record in NAME.in that caused it
}

// Event returns the event in a record of NAME.out, or nil for any other record. [ErrRolledBack]
// means that an operator has made the output void from the offset Error.Detail up to this record.
func (r Record) Event() (*EventRecord, error) {
	head := flatAt(r.data)
	if head.header_count == 0 {
		return nil, nil
	}
	name, value, _ := splitHeader(r.data[head.size+head.value_length+head.key_length:])
	got := C.decode(chars(name), C.size_t(len(name)), chars(value), C.size_t(len(value)))
	if first := uint64(got.output.void_offset); got.result < 0 {
		text := fmt.Sprintf("an operator has made the output from offset %d to %d void", first, r.Offset())
		return nil, &Error{Code: Code(got.result), Detail: first, text: text}
	}
	if got.result == 0 {
		return nil, nil
	}
	event := Event{r.Key(), r.Value(), uint64(got.output.session)}
	return &EventRecord{event, r.Offset(), r.Time(), uint64(got.output.command_offset)}, nil
}

// EventOptions configure a reader of events. By default it gives all events up to the present tail.
type EventOptions struct {
	Start  Start // the oldest event, [FromOffset], [FromBookmark] or [FromEnd]
	Follow bool  // wait for more events at the tail
}

// An EventReader reads a service's events, without its replies. It can go on after an error, such
// as that of [Record.Event]. One goroutine reads at a time.
type EventReader struct {
	reader *Reader
	next   uint64
}

// Events opens a reader of a replicated service's events, which must be closed.
func (c *Client) Events(ctx context.Context, name string, options EventOptions) (*EventReader, error) {
	start := options.Start
	if start.given && start.from == C.LEAT_FROM_TIME {
		return nil, invalid("events start at the oldest one, at an offset, at a bookmark or at the end")
	}
	log, err := c.Log(ctx, name+".out.0")
	if errors.Is(err, ErrNoLog) {
		err = &Error{Code: ErrNoTopic, text: "no service is named '" + name + "': see 'leat service create'"}
	}
	if err == nil && start.given && start.from == C.LEAT_FROM_END {
		start.from = C.LEAT_FROM_OFFSET
		start.value, err = log.End(ctx)
	}
	if err != nil {
		return nil, err
	}
	reader, err := log.NewReader(ctx, ReadOptions{Start: start, Follow: options.Follow})
	if err != nil {
		return nil, err
	}
	if start.resumes {
		start.value = offsetIn(reader.resumed, 0)
	}
	return &EventReader{reader, start.value}, nil
}

// All yields the next events. An error ends the sequence. A later loop goes on where this one stops.
func (e *EventReader) All(ctx context.Context) iter.Seq2[*EventRecord, error] {
	return func(yield func(*EventRecord, error) bool) {
		for record, err := range e.reader.All(ctx) {
			var event *EventRecord
			if err == nil {
				e.next = record.Offset() + 1
				event, err = record.Event()
			} else if failure := (*Error)(nil); errors.As(err, &failure) && failure.Code == ErrRolledBack {
				e.next = failure.Detail
			}
			if (event != nil || err != nil) && (!yield(event, err) || err != nil) {
				return
			}
		}
	}
}

// Next waits for the next event. It returns [io.EOF] at the end.
func (e *EventReader) Next(ctx context.Context) (*EventRecord, error) {
	for event, err := range e.All(ctx) {
		return event, err
	}
	return nil, io.EOF
}

// Bookmark returns the place behind all events and errors that the reader has given. See
// [Reader.Bookmark] and [FromBookmark].
func (e *EventReader) Bookmark() ([]byte, error) { return e.reader.Bookmark() }

// NextOffset returns the offset behind the last event. To resume, store the bookmark instead.
func (e *EventReader) NextOffset() uint64 { return e.next }

// Close ends the wait of a goroutine that reads.
func (e *EventReader) Close() error { return e.reader.Close() }
