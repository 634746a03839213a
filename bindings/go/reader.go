// SPDX-License-Identifier: Apache-2.0

package leat

// #include "libleat.h"
import "C"

import (
	"bytes"
	"context"
	"errors"
	"io"
	"iter"
	"sync/atomic"
	"time"
	"unsafe"
)

// A Start is where a reader begins. The zero value is the oldest record.
type Start struct {
	given, resumes bool
	from           C.uint32_t
	value          uint64
	bookmark       string // not a slice, so that starts can be compared
}

// FromOffset begins at that offset.
func FromOffset(offset uint64) Start {
	return Start{given: true, from: C.LEAT_FROM_OFFSET, value: offset}
}

// FromEnd begins with the next record that is appended.
func FromEnd() Start { return Start{given: true, from: C.LEAT_FROM_END} }

// FromTime begins at the first record whose log time is not before t.
func FromTime(t time.Time) Start {
	return Start{given: true, from: C.LEAT_FROM_TIME, value: uint64(max(0, t.Sub(time.Unix(0, 0))))}
}

// ReadOptions configure a reader. By default it gives all durable records up to the present tail.
type ReadOptions struct {
	Start       Start
	Follow      bool // wait for more records at the tail
	Replicated  bool // also give records that are not durable yet
	ReuseMemory bool // allocate nothing: a record is valid only until the next one is read
}

// A Reader reads a log or a topic. It can go on after an error. One goroutine reads at a time, and
// a second one gets [ErrInvalid].
type Reader struct{ *feed }

type feed struct {
	client        *Client
	raw           *C.struct_leat_feed
	options       ReadOptions
	limit         C.unsigned
	closed, busy  atomic.Bool
	revocations   atomic.Uint64
	buffer, ahead []byte // guarded by busy
	at            int    // in ahead, of the first record that was not given
	resumed       []byte // the bookmark at which it was opened, or nil
}

func (s *stream) open(ctx context.Context, options ReadOptions, wanted C.struct_leat_feed_options, limit C.unsigned) (*feed, error) {
	wanted.size, wanted.log, wanted.from = C.sizeof_struct_leat_feed_resume, s.log, C.LEAT_FROM_START
	wanted.level = C.uint32_t(levelOf(options.Replicated))
	if options.Start.given {
		wanted.from, wanted.value = options.Start.from, C.uint64_t(options.Start.value)
	}
	if options.Follow {
		wanted.flags = C.LEAT_FEED_FOLLOW
	}
	if s.topic != nil {
		wanted.topic = C.CString(s.name)
		defer C.free(unsafe.Pointer(wanted.topic))
	}
	resume := C.struct_leat_feed_resume{options: wanted}
	var resumed []byte
	if options.Start.resumes {
		if wanted.group != nil || options.Replicated {
			return nil, invalid(durableOnly)
		}
		var err error
		if resumed, err = s.parseBookmark(options.Start.bookmark); err != nil {
			return nil, err
		}
		resume.bookmarks = (*C.struct_leat_bookmark)(C.CBytes(resumed))
		resume.bookmark_count = C.size_t(len(resumed) / bookmarkBytes)
		defer C.free(unsafe.Pointer(resume.bookmarks))
	}
	got, err := s.client.call(ctx, looks, func(timeout C.uint64_t, call **C.struct_leat_call) C.int {
		return C.leat_feed_open_start(s.client.raw, &resume.options, timeout, call)
	})
	if resumed != nil && errors.Is(err, ErrInvalid) {
		err = s.noBookmark()
	}
	if err != nil {
		return nil, err
	}
	raw := (*C.struct_leat_feed)(got.handle)
	return &feed{client: s.client, raw: raw, options: options, limit: limit, buffer: make([]byte, 48<<10), resumed: resumed}, nil
}

// NewReader opens a reader, which must be closed.
func (s *stream) NewReader(ctx context.Context, options ReadOptions) (*Reader, error) {
	opened, err := s.open(ctx, options, C.struct_leat_feed_options{}, 1024)
	if err != nil {
		return nil, err
	}
	return &Reader{opened}, nil
}

// Read opens a reader for one loop. An error ends the sequence.
func (s *stream) Read(ctx context.Context, options ReadOptions) iter.Seq2[Record, error] {
	return func(yield func(Record, error) bool) {
		reader, err := s.NewReader(ctx, options)
		if err != nil {
			yield(Record{}, err)
			return
		}
		defer reader.Close()
		reader.each(ctx, yield)
	}
}

// All yields the next records. An error ends the sequence. A later loop goes on where this one stops.
func (f *feed) All(ctx context.Context) iter.Seq2[Record, error] {
	return func(yield func(Record, error) bool) { f.each(ctx, yield) }
}

// Next waits for the next record. It returns [io.EOF] at the end.
func (f *feed) Next(ctx context.Context) (Record, error) {
	for record, err := range f.All(ctx) {
		return record, err
	}
	return Record{}, io.EOF
}

func (f *feed) each(ctx context.Context, yield func(Record, error) bool) {
	if f.busy.Swap(true) {
		yield(Record{}, invalid("the reader is in use by another goroutine or loop"))
		return
	}
	defer f.busy.Store(false)
	for {
		if f.at == len(f.ahead) || f.closed.Load() || f.client.closed.Load() {
			if err := f.fill(ctx); err != nil {
				if err != io.EOF {
					yield(Record{}, err)
				}
				return
			}
		}
		data := f.ahead[f.at:]
		f.at += int(flatAt(data).bytes)
		if !yield(Record{data}, nil) {
			return
		}
	}
}

func (f *feed) fill(ctx context.Context) error {
	c, deadline, waited := f.client, time.Time{}, false
	if err := ctx.Err(); err != nil {
		return expired(err)
	}
	if !f.options.Follow {
		deadline = c.deadline(ctx)
	}
	return c.wait(ctx, deadline, func() (bool, error) {
		if f.closed.Load() {
			return false, closed("reader")
		}
		count := C.leat_feed_read_into(f.raw, f.limit, address(f.buffer), C.size_t(len(f.buffer)), &c.out.overflow, &c.out.bytes)
		switch {
		case count == C.LEAT_EEND:
			return false, io.EOF
		case count == C.LEAT_EROLLBACK && f.resumed != nil:
			c.disarm()
			return false, f.rollback()
		case count <= 0:
			if !waited {
				c.disarm()
			}
			waited = true
		case c.out.overflow != nil:
			f.ahead, f.at = C.GoBytes(c.out.overflow, C.int(c.out.bytes)), 0
		case f.options.ReuseMemory:
			f.ahead, f.at = f.buffer[:c.out.bytes], 0
		default:
			f.ahead, f.at = bytes.Clone(f.buffer[:c.out.bytes]), 0
		}
		return count > 0, f.counted(errorOf(count))
	})
}

func (f *feed) locked(step func() error) error {
	return f.client.locked(func() error {
		if f.closed.Load() {
			return closed("reader")
		}
		return step()
	})
}

// Close ends the wait of a goroutine that reads. A member leaves its group without committing.
func (f *feed) Close() error {
	_ = f.locked(func() error {
		f.closed.Store(true)
		C.leat_feed_close(f.raw)
		f.client.disarm()
		f.client.dispatch()
		return nil
	})
	return nil
}
