// SPDX-License-Identifier: Apache-2.0

package leat

// #include "libleat.h"
import "C"

import (
	"context"
	"math"
	"sync/atomic"
	"time"
)

// UnknownOffset stands for the offset of an appended record if the leader changed while several
// appends were in flight.
const UnknownOffset uint64 = math.MaxUint64

// A Position says where a record was appended.
type Position struct {
	Partition uint32
	Offset    uint64
}

// An AppendOption is [Replicated] or [At].
type AppendOption struct {
	replicated bool
	flags      C.uint32_t
	offset     uint64
}

// Replicated acknowledges an append when a majority has it in memory, instead of on disk.
func Replicated() AppendOption { return AppendOption{replicated: true} }

// At makes an append to a log depend on that log's next offset.
func At(offset uint64) AppendOption { return AppendOption{flags: C.LEAT_FLAT_AT, offset: offset} }

func (o AppendOption) with(others []AppendOption) AppendOption {
	for _, other := range others {
		o.replicated, o.flags = o.replicated || other.replicated, o.flags|other.flags
		if other.flags != 0 {
			o.offset = other.offset
		}
	}
	return o
}

func levelOf(replicated bool) uint32 {
	if replicated {
		return C.LEAT_ACK_REPLICATED
	}
	return C.LEAT_ACK_DURABLE
}

// A Pending is an append that was started. It ends by its deadline, whether or not anyone waits.
type Pending struct {
	client    *Client
	err       error
	offset    uint64
	partition uint32
	ended     atomic.Bool
}

// Wait returns the outcome. If ctx ends first, that is unknown, and Wait may be called again.
func (p *Pending) Wait(ctx context.Context) (Position, error) {
	if !p.ended.Load() {
		err := p.client.wait(ctx, time.Time{}, func() (bool, error) { return p.ended.Load(), nil })
		if !p.ended.Load() {
			return Position{}, unknownAfter(err)
		}
	}
	return Position{p.partition, p.offset}, p.err
}

func (p *Pending) end(err error) {
	p.err = err
	p.ended.Store(true)
}

func (c *Client) finish(result *C.struct_leat_result) {
	pending := c.flights[result.user]
	c.flights[result.user], c.free = nil, append(c.free, uint32(result.user))
	pending.offset = uint64(result.offset)
	if result.error == C.LEAT_OK {
		pending.end(nil)
		return
	}
	pending.end(outcomeOf(C.leat_outcome(C.int(result.error)), Error{Code: Code(result.error), Detail: uint64(result.detail)}))
}

// Append appends a record and waits for the outcome.
func (s *stream) Append(ctx context.Context, message Message, options ...AppendOption) (Position, error) {
	return s.Start(ctx, message, options...).Wait(ctx)
}

// Start copies a record and starts its append, which gets the deadline of ctx. It waits only for
// room. Appends keep the order of their starts. [Pending.Wait] reports every error.
func (s *stream) Start(ctx context.Context, message Message, options ...AppendOption) *Pending {
	return &s.start(ctx, []Message{message}, 1, AppendOption{}.with(options))[0]
}

// StartAll is Start for each message, with fewer calls into C. With [At], the conditions count up.
func (s *stream) StartAll(ctx context.Context, messages []Message, options ...AppendOption) []*Pending {
	all, pointers := s.start(ctx, messages, 1, AppendOption{}.with(options)), make([]*Pending, len(messages))
	for i := range all {
		pointers[i] = &all[i]
	}
	return pointers
}

// start makes one append of each `width` messages.
func (s *stream) start(ctx context.Context, messages []Message, width int, how AppendOption) []Pending {
	all, next, deadline := make([]Pending, len(messages)/width), 0, s.client.deadline(ctx)
	err := s.client.wait(ctx, deadline, func() (bool, error) {
		for next < len(all) {
			left, err := timeLeft(ctx, deadline)
			if err != nil {
				return false, err
			}
			count, err := s.startSome(all[next:], messages[next*width:], width, how, left)
			if err != nil {
				all[next].end(err)
				count = 1
			} else if count == 0 {
				return false, nil
			}
			next += count
			how.offset += uint64(count)
		}
		return true, nil
	})
	for ; next < len(all); next++ {
		all[next].end(err)
	}
	return all
}

const chunkBytes = 16 << 10 // encoded for one call into C

// startSome returns how many appends it has started, or the error of the first.
func (s *stream) startSome(all []Pending, messages []Message, width int, how AppendOption, left C.uint64_t) (int, error) {
	c := s.client
	for len(c.free) < chunkBytes/flatBytes {
		c.free, c.flights = append(c.free, uint32(len(c.flights))), append(c.flights, nil)
	}
	buffer, top := c.scratch[:0], len(c.free)-1
	for i := 0; i < len(all) && len(buffer) < chunkBytes; i++ {
		longer, err := s.encode(buffer, messages[i*width:][:width], how.flags, how.offset+uint64(i))
		if err != nil && i == 0 {
			return 0, err
		} else if err != nil {
			break
		}
		flatAt(longer[len(buffer):]).user = C.uint64_t(c.free[top-i])
		buffer = longer
	}
	c.scratch = buffer
	if err := s.route(buffer); err != nil {
		return 0, err
	}
	rc := C.leat_bulk_append(c.raw, address(buffer), C.size_t(len(buffer)), levelOf(how.replicated), left, &c.out.bytes)
	if rc == C.LEAT_EAGAIN {
		return 0, nil
	} else if rc < 0 {
		return 0, errorOf(rc)
	}
	for i := range int(rc) {
		head := flatAt(buffer)
		all[i].client, all[i].partition, c.flights[head.user] = c, uint32(head.partition), &all[i]
		buffer = buffer[head.bytes:]
	}
	c.free = c.free[:len(c.free)-int(rc)]
	c.disarm()
	return int(rc), nil
}

// encode adds the records of one append to buffer.
func (s *stream) encode(buffer []byte, batch []Message, flags C.uint32_t, offset uint64) (_ []byte, err error) {
	if flags != 0 && s.topic != nil {
		return buffer, invalid("a condition needs a log, and this is a topic")
	}
	for i := 0; i < len(batch) && err == nil; i, flags = i+1, 0 {
		if i < len(batch)-1 {
			flags |= C.LEAT_FLAT_JOINED
		}
		buffer, err = batch[i].encode(buffer, s.log, flags, offset)
	}
	return buffer, err
}
