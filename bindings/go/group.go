// SPDX-License-Identifier: Apache-2.0

package leat

// #include "libleat.h"
import "C"

import (
	"context"
	"errors"
	"time"
	"unsafe"
)

// GroupOptions configure a member. The zero value has the defaults.
type GroupOptions struct {
	Start Start         // of a new group
	Lease time.Duration // default: 10 s
}

// A Member reads its group's share of a topic. Read or renew twice in each lease.
type Member struct{ Reader }

// Join joins a group, and creates it if necessary.
func (t *Topic) Join(ctx context.Context, group string, options GroupOptions) (*Member, error) {
	if err := checkName(group); err != nil {
		return nil, err
	}
	wanted := C.struct_leat_feed_options{group: C.CString(group), lease_ns: C.uint64_t(options.Lease)}
	defer C.free(unsafe.Pointer(wanted.group))
	// A commit covers all that was read, so a member reads one record at a time.
	opened, err := t.open(ctx, ReadOptions{Start: options.Start, Follow: true}, wanted, 1)
	if err != nil {
		return nil, err
	}
	return &Member{Reader{opened}}, nil
}

// Commit stores the offsets behind all records that the member has given. An error rewinds it.
func (m *Member) Commit(ctx context.Context) error { return m.Begin().Commit(ctx) }

// Begin returns a transaction that also commits the member's offsets. It cannot commit once the
// member has got [ErrRevoked].
func (m *Member) Begin() *Transaction {
	return &Transaction{client: m.client, member: m, revocations: m.revocations.Load()}
}

// Renew begins a new lease, without reading or committing. Any goroutine may call it.
func (m *Member) Renew(ctx context.Context) error {
	_, err := m.client.call(ctx, looks, func(timeout C.uint64_t, call **C.struct_leat_call) C.int {
		if m.closed.Load() {
			return C.LEAT_ECLOSED
		}
		return C.leat_feed_renew_start(m.raw, timeout, call)
	})
	return m.counted(err)
}

func (f *feed) counted(err error) error {
	if errors.Is(err, ErrRevoked) {
		f.revocations.Add(1)
	}
	return err
}

// Rewind goes back to the committed offsets.
func (m *Member) Rewind() error {
	return m.locked(func() error { return errorOf(C.leat_feed_rewind(m.raw)) })
}

// Partitions returns those that the member reads now.
func (m *Member) Partitions() (partitions []uint32, err error) {
	err = m.locked(func() error {
		partitions = make([]uint32, C.leat_feed_partitions(m.raw, nil, 0))
		C.leat_feed_partitions(m.raw, (*C.uint32_t)(unsafe.SliceData(partitions)), C.unsigned(len(partitions)))
		return nil
	})
	return partitions, err
}
