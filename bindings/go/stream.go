// SPDX-License-Identifier: Apache-2.0

package leat

// #include "libleat.h"
import "C"

import (
	"context"
	"unsafe"
)

// stream has the methods that logs and topics share.
type stream struct {
	client *Client
	name   string
	log    C.uint32_t
	topic  *topicHandle // nil for a log
}

// topicHandle is shared by copies of a Topic, so that closing one closes all.
type topicHandle struct{ raw *C.struct_leat_topic }

// A Stream is a [Log] or a [Topic].
type Stream interface {
	// Name returns the name of the log or topic.
	Name() string
	// Append appends a record and waits for the outcome.
	Append(context.Context, Message, ...AppendOption) (Position, error)
	// Start copies a record and starts its append. It waits only for room.
	Start(context.Context, Message, ...AppendOption) Pending
	// NewReader opens a reader, which must be closed.
	NewReader(context.Context, ReadOptions) (*Reader, error)
	base() *stream
}

// Name returns the name of the log or topic.
func (s *stream) Name() string { return s.name }

func (s *stream) base() *stream { return s }

func (s *stream) route(records []byte) error {
	if s.topic == nil {
		return nil
	}
	if s.topic.raw == nil {
		return closed("topic")
	}
	return errorOf(C.leat_bulk_route(s.topic.raw, address(records), C.size_t(len(records))))
}

// A Log is an ordered sequence of records.
type Log struct{ stream }

// Log opens a log.
func (c *Client) Log(ctx context.Context, name string) (*Log, error) {
	got, err := c.admin(ctx, looks, C.LEAT_ADMIN_LOG_OPEN, name, resource{})
	if err != nil {
		return nil, err
	}
	return &Log{stream{client: c, name: name, log: itemsOf[resource](got)[0].log}}, nil
}

// AppendBatch appends up to 1,024 records atomically, and returns the last one's position.
func (l *Log) AppendBatch(ctx context.Context, messages []Message, options ...AppendOption) (Position, error) {
	if len(messages) == 0 {
		return Position{}, invalid("a batch needs at least one record")
	}
	return Pending{flight: l.start(ctx, messages, len(messages), AppendOption{awaited: true}.with(options))}.Wait(ctx)
}

// Fence shuts out all clients with a lower epoch.
func (l *Log) Fence(ctx context.Context, epoch uint64) error {
	_, err := l.Append(ctx, Message{Value: []byte{}}, AppendOption{flags: C.LEAT_FLAT_FENCE, offset: epoch})
	return err
}

// End returns the next offset. It covers every durable append that was acknowledged before the call.
func (l *Log) End(ctx context.Context) (uint64, error) {
	got, err := l.client.call(ctx, looks, func(timeout C.uint64_t, call **C.struct_leat_call) C.int {
		return C.leat_log_end_start(l.client.raw, l.log, C.LEAT_ACK_DURABLE, timeout, call)
	})
	return got.value, err
}

// A Topic spreads records over partitions by their keys.
type Topic struct{ stream }

// Topic opens a topic.
func (c *Client) Topic(ctx context.Context, name string) (*Topic, error) {
	if err := checkName(name); err != nil {
		return nil, err
	}
	text := C.CString(name)
	defer C.free(unsafe.Pointer(text))
	got, err := c.call(ctx, looks, func(timeout C.uint64_t, call **C.struct_leat_call) C.int {
		return C.leat_topic_open_start(c.raw, text, timeout, call)
	})
	if err != nil {
		return nil, err
	}
	return &Topic{stream{client: c, name: name, topic: &topicHandle{(*C.struct_leat_topic)(got.handle)}}}, nil
}

// Refresh makes appends use added partitions, and returns how many partitions there are.
func (t *Topic) Refresh(ctx context.Context) (uint32, error) {
	got, err := t.client.call(ctx, looks, func(timeout C.uint64_t, call **C.struct_leat_call) C.int {
		if t.topic.raw == nil {
			return C.LEAT_ECLOSED
		}
		return C.leat_topic_refresh_start(t.topic.raw, timeout, call)
	})
	return uint32(got.value), err
}

// Close frees the topic before its client does. Its readers and members stay open.
func (t *Topic) Close() error {
	_ = t.client.locked(func() error {
		C.leat_topic_close(t.topic.raw)
		t.topic.raw = nil
		return nil
	})
	return nil
}
