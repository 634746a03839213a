// SPDX-License-Identifier: Apache-2.0

package leat

// #include "libleat.h"
import "C"

import (
	"cmp"
	"context"
)

// A Transaction appends to several logs and topics atomically. Commit reports the first error of
// Append and Expect.
type Transaction struct {
	client  *Client
	member  *Member
	records []byte
	err     error
	ended   bool

	revocations uint64 // of the member, when it began
}

// Begin returns an empty transaction. Nothing is sent before its commit.
func (c *Client) Begin() *Transaction { return &Transaction{client: c} }

// Append adds a copy of a record.
func (t *Transaction) Append(to Stream, message Message) { t.add(to.base(), message, 0, 0) }

// Expect makes the commit depend on the log's next offset.
func (t *Transaction) Expect(log *Log, offset uint64) {
	t.add(log.base(), Message{Value: []byte{}}, C.LEAT_FLAT_EXPECT, offset)
}

func (t *Transaction) add(to *stream, message Message, flags C.uint32_t, offset uint64) {
	_ = t.client.locked(func() error { // Commit reports a closed client
		at := len(t.records)
		if t.ended || t.err != nil {
			return nil
		}
		if to.client != t.client {
			t.err = invalid("a transaction takes only the logs and topics of its own client")
		} else if t.records, t.err = message.encode(t.records, to.log, flags, offset); t.err == nil {
			t.err = to.route(t.records[at:])
		}
		return nil
	})
}

func (t *Transaction) end() error {
	return t.client.locked(func() error {
		if t.ended {
			return closed("transaction")
		}
		t.ended = true
		return nil
	})
}

// Abort discards the transaction and rewinds its member. After Commit it does nothing.
func (t *Transaction) Abort() {
	if t.end() == nil && t.member != nil {
		_ = t.member.Rewind() // its next read reports a closed member
	}
}

// Commit appends all records, or none. An error rewinds the member.
func (t *Transaction) Commit(ctx context.Context) error {
	err := t.end()
	if err != nil {
		return err
	}
	if t.err == nil && (len(t.records) > 0 || t.member != nil) {
		_, err = t.client.call(ctx, changes, t.start)
	}
	if err = cmp.Or(t.err, err); err != nil && t.member != nil {
		_ = t.member.counted(err)
		_ = t.member.Rewind()
	}
	return err
}

func (t *Transaction) start(timeout C.uint64_t, call **C.struct_leat_call) C.int {
	var member *C.struct_leat_feed
	if t.member != nil {
		if t.member.closed.Load() {
			return C.LEAT_ECLOSED
		}
		if t.member.revocations.Load() != t.revocations {
			return C.LEAT_EREVOKED
		}
		member = t.member.raw
	}
	if len(t.records) == 0 {
		return C.leat_feed_commit_start(member, timeout, call)
	}
	return C.leat_bulk_commit_start(t.client.raw, address(t.records), C.size_t(len(t.records)), member, 0, timeout, call)
}
