// SPDX-License-Identifier: Apache-2.0

package leat

// #include "libleat.h"
import "C"

import (
	"context"
	"time"
	"unsafe"
)

// How long a goroutine keeps the lock while it expects results.
const spinAlone, spinShared = 10 * time.Millisecond, 50 * time.Microsecond

func (c *Client) deadline(ctx context.Context) time.Time {
	if deadline, ok := ctx.Deadline(); ok {
		return deadline
	}
	return time.Now().Add(c.timeout)
}

func timeLeft(ctx context.Context, deadline time.Time) (C.uint64_t, error) {
	left := time.Until(deadline)
	if err := ctx.Err(); err != nil || left <= 0 {
		return 0, expired(err)
	}
	return C.uint64_t(left), nil
}

// wait repeats step under the lock until it is done or fails. A zero deadline is none.
func (c *Client) wait(ctx context.Context, deadline time.Time, step func() (bool, error)) error {
	c.users.Add(1)
	defer c.users.Add(-1)
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.isOpen() {
		if done, err := step(); done || err != nil {
			return c.diagnose(err)
		}
		if c.armed || c.sleeper != nil {
			if err := c.sleep(ctx, deadline); err != nil {
				return c.diagnose(err)
			}
		} else if c.users.Load() == 1 {
			c.pump(spinAlone)
		} else {
			c.pump(spinShared)
		}
	}
	return closed("client")
}

// diagnose marks a timeout if the node is down.
func (c *Client) diagnose(err error) error {
	if failure, ok := err.(*Error); ok && failure.Code == ErrTimeout && c.isOpen() {
		failure.nodeDown = !c.isIn(C.LEAT_STATE_NODE_UP)
	}
	return err
}

// disarm asks for a pump before anyone sleeps on.
func (c *Client) disarm() {
	if c.armed && c.sleeper != nil {
		C.leat_wake(c.raw)
	}
	c.armed = false
}

// pump consumes the descriptor's wake-up, so it runs only while there is no sleeper.
func (c *Client) pump(spin time.Duration) {
	results, room := &c.results[0], C.unsigned(len(c.results))
	count := C.int(0)
	c.pumps.Add(1)
	if spin > 0 && C.leat_in_flight(c.raw) > 0 {
		count = C.leat_wait(c.raw, results, room, C.uint64_t(spin))
	}
	if count <= 0 {
		count = C.leat_poll(c.raw, results, room)
	}
	c.armed = count <= 0
	for i := range count {
		c.finish(&c.results[i])
	}
}

func (c *Client) sleep(ctx context.Context, deadline time.Time) error {
	if c.sleeper == nil {
		c.sleeper = make(chan struct{})
		go c.watch()
	}
	woken := c.sleeper
	c.mu.Unlock()
	defer c.mu.Lock()
	var late <-chan time.Time
	if !deadline.IsZero() {
		timer := time.NewTimer(time.Until(deadline))
		defer timer.Stop()
		late = timer.C
	}
	select {
	case <-woken:
		return nil
	case <-late:
	case <-ctx.Done():
	}
	return expired(ctx.Err())
}

func (c *Client) watch() {
	C.poll(&C.struct_pollfd{fd: c.descriptor, events: C.POLLIN}, 1, -1)
	c.mu.Lock()
	defer c.mu.Unlock()
	close(c.sleeper)
	c.sleeper, c.armed = nil, false
}

type (
	starter func(timeout C.uint64_t, call **C.struct_leat_call) C.int
	effect  bool
)

const looks, changes effect = false, true

// answer is a copy of struct leat_answer.
type answer struct {
	value     uint64
	handle    unsafe.Pointer
	items     []byte
	itemBytes int
}

// call runs a call of libleat from its start to its answer.
func (c *Client) call(ctx context.Context, kind effect, start starter) (result answer, err error) {
	var call *C.struct_leat_call
	deadline := c.deadline(ctx)
	err = c.wait(ctx, deadline, func() (bool, error) {
		left, err := timeLeft(ctx, deadline)
		if err != nil {
			return false, err
		}
		rc := start(left, &c.out.call)
		if rc == C.LEAT_EAGAIN {
			return false, nil
		}
		call = c.out.call
		c.disarm()
		return true, errorOf(rc)
	})
	if err != nil {
		return result, err
	}
	got, ended := C.struct_leat_answer{size: C.sizeof_struct_leat_answer}, false
	err = c.wait(ctx, time.Time{}, func() (bool, error) {
		if ended = C.leat_call_poll(call, &got) == 1; !ended {
			return false, nil
		}
		defer C.leat_call_close(call)
		result = answer{uint64(got.value), got.handle, C.GoBytes(got.items, C.int(got.item_count*got.item_bytes)), int(got.item_bytes)}
		return true, outcomeOf(uint32(got.outcome), Error{Code: Code(got.error), Detail: result.value, text: settingNames.Replace(C.GoString(got.explanation))})
	})
	if !ended {
		_ = c.locked(func() error { C.leat_call_close(call); return nil }) // or Close has done it
		if kind == changes {
			err = unknownAfter(err)
		}
	}
	if err != nil {
		_ = c.locked(func() error { c.dispatch(); return nil }) // it may have left appends behind
	}
	return result, err
}
