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

// An AppendOption is [Replicated], [At] or [Chained].
type AppendOption struct {
	replicated bool
	awaited    bool // the caller waits at once, so it needs no courier
	flags      C.uint32_t
	offset     uint64
}

// Replicated acknowledges an append when a majority has it in memory, instead of on disk.
func Replicated() AppendOption { return AppendOption{replicated: true} }

// At makes an append to a log depend on that log's next offset.
func At(offset uint64) AppendOption { return AppendOption{flags: C.LEAT_FLAT_AT, offset: offset} }

// Chained is At for a pipeline that stops at its first failed condition. The client's previous
// append to the log must also have met a condition, and must end at this offset.
func Chained(offset uint64) AppendOption { return At(offset | C.LEAT_CHAINED) }

// offsetOf is the condition of a call's append with that index.
func (o AppendOption) offsetOf(index int) uint64 {
	if index == 0 {
		return o.offset
	}
	return o.offset + uint64(index) | C.LEAT_CHAINED
}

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

// A flight is the appends of one call. An append's user is the flight's index, and below it its row.
type flight struct {
	client   *Client
	index    uint32 // in the client's flights, while some are in flight
	inFlight int
	givenUp  int // of those in flight, how many a Wait has called unknown
	left     int // appends that have not ended
	rows     []row
	errs     map[int]setback
	ended    atomic.Bool // nothing changes any more, so reading needs no lock
}

type row struct {
	offset    uint64
	partition uint32
	ended     bool
	told      bool // a Wait has returned for it
}

// A Pending is an append that was started. It is delivered whether or not anyone waits.
type Pending struct {
	flight *flight
	row    int
}

// Wait returns the outcome. If ctx ends first, that is unknown, and Wait may be called again.
func (p Pending) Wait(ctx context.Context) (Position, error) {
	f, own := p.flight, &p.flight.rows[p.row]
	if f.ended.Load() && f.errs == nil {
		return Position{own.partition, own.offset}, nil
	}
	err := f.client.wait(ctx, time.Time{}, func() (bool, error) { return own.ended, nil })
	if f.ended.Load() && f.errs == nil {
		return Position{own.partition, own.offset}, nil
	}
	f.client.mu.Lock()
	defer f.client.mu.Unlock()
	f.client.dispatch()
	if !own.told && !own.ended {
		f.givenUp++
	} else if !own.told && f.errs[p.row].counted {
		f.client.lost.count--
	}
	if own.told = true; !own.ended {
		return Position{}, unknownAfter(err)
	}
	return Position{own.partition, own.offset}, f.errs[p.row].err
}

func (f *flight) end(row int, offset uint64, err error) {
	if f.rows[row].told {
		f.givenUp--
	}
	if err != nil {
		if f.errs == nil {
			f.errs = map[int]setback{}
		}
		failed := setback{err: err}
		if !f.rows[row].told {
			failed.counted = f.client.lose(err)
		}
		f.errs[row] = failed
	}
	f.rows[row].offset, f.rows[row].ended = offset, true
	if f.left--; f.left == 0 {
		f.ended.Store(true)
	}
}

func (c *Client) finish(result *C.struct_leat_result) {
	f := c.flights[result.user>>32]
	if f.inFlight--; f.inFlight == 0 {
		c.flights[f.index], c.free = nil, append(c.free, f.index)
	}
	var err error
	if result.error != C.LEAT_OK {
		err = outcomeOf(C.leat_outcome(C.int(result.error)), Error{Code: Code(result.error), Detail: uint64(result.detail)})
	}
	f.end(int(uint32(result.user)), uint64(result.offset), err)
}

// Append appends a record and waits for the outcome.
func (s *stream) Append(ctx context.Context, message Message, options ...AppendOption) (Position, error) {
	return Pending{flight: s.start(ctx, []Message{message}, 1, AppendOption{awaited: true}.with(options))}.Wait(ctx)
}

// Start copies a record and starts its append, which gets the deadline of ctx. It waits only for
// room. Appends keep the order of their starts. [Pending.Wait] reports every error.
func (s *stream) Start(ctx context.Context, message Message, options ...AppendOption) Pending {
	return Pending{flight: s.start(ctx, []Message{message}, 1, AppendOption{}.with(options))}
}

// StartAll is Start for each message, with fewer calls into C. With [At] or [Chained], the
// later messages are chained, so none is stored after one that has failed.
func (s *stream) StartAll(ctx context.Context, messages []Message, options ...AppendOption) []Pending {
	started, all := s.start(ctx, messages, 1, AppendOption{}.with(options)), make([]Pending, len(messages))
	for i := range all {
		all[i] = Pending{started, i}
	}
	return all
}

// start makes one append of each `width` messages.
func (s *stream) start(ctx context.Context, messages []Message, width int, how AppendOption) *flight {
	total, next, deadline := len(messages)/width, 0, s.client.deadline(ctx)
	f := &flight{client: s.client, left: total, rows: make([]row, total)}
	err := s.client.wait(ctx, deadline, func() (bool, error) {
		if s.client.closing {
			return false, closed("client")
		}
		for next < total {
			left, err := timeLeft(ctx, deadline)
			if err != nil {
				return false, err
			}
			count, err := s.startSome(f, next, messages, width, how, left)
			if err != nil {
				f.end(next, UnknownOffset, err)
				count = 1
			} else if count == 0 {
				return false, nil
			}
			next += count
		}
		return true, nil
	})
	if err != nil {
		s.client.mu.Lock()
		defer s.client.mu.Unlock()
	}
	for ; next < total; next++ {
		f.end(next, UnknownOffset, err)
	}
	return f
}

const chunkBytes = 16 << 10 // encoded for one call into C

// startSome returns how many appends it has started, or the error of the first.
func (s *stream) startSome(f *flight, first int, messages []Message, width int, how AppendOption, left C.uint64_t) (int, error) {
	if how.flags != 0 && s.topic != nil {
		return 0, invalid("a condition needs a log, and this is a topic")
	}
	c := s.client
	if len(c.free) == 0 {
		c.free, c.flights = append(c.free, uint32(len(c.flights))), append(c.flights, nil)
	}
	if f.inFlight == 0 {
		f.index = c.free[len(c.free)-1]
	}
	buffer := c.scratch[:0]
	for i := first; i < len(f.rows) && len(buffer) < chunkBytes; i++ {
		var longer []byte
		var err error
		if width == 1 {
			longer, err = messages[i].encode(buffer, s.log, how.flags, how.offsetOf(i))
		} else {
			longer, err = s.encode(buffer, messages[i*width:][:width], how.flags, how.offsetOf(i))
		}
		if err != nil && i == first {
			return 0, err
		} else if err != nil {
			break
		}
		flatAt(longer[len(buffer):]).user = C.uint64_t(f.index)<<32 | C.uint64_t(i)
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
	for i := 0; s.topic != nil && i < int(rc); i, buffer = i+1, buffer[flatAt(buffer).bytes:] {
		f.rows[first+i].partition = uint32(flatAt(buffer).partition)
	}
	if f.inFlight == 0 {
		c.flights[f.index], c.free = f, c.free[:len(c.free)-1]
	}
	f.inFlight += int(rc)
	c.disarm()
	if !how.awaited {
		c.dispatch()
	} else {
		c.endLinger()
	}
	return int(rc), nil
}

// encode adds the records of one append to buffer.
func (s *stream) encode(buffer []byte, batch []Message, flags C.uint32_t, offset uint64) (_ []byte, err error) {
	for i := 0; i < len(batch) && err == nil; i, flags = i+1, 0 {
		if i < len(batch)-1 {
			flags |= C.LEAT_FLAT_JOINED
		}
		buffer, err = batch[i].encode(buffer, s.log, flags, offset)
	}
	return buffer, err
}
