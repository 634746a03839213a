// SPDX-License-Identifier: Apache-2.0

package leat

// #include "libleat.h"
import "C"

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"
)

// How long outstanding appends go without a pump before the courier steps in.
const courierDelay = 10 * time.Millisecond

// losses are the failures that no Wait has returned.
type losses struct {
	count int
	code  Code // of the newest
}

// A setback is the error of one append.
type setback struct {
	err     error
	counted bool // among the losses
}

// lose counts a failure, unless it is the answer to a condition.
func (c *Client) lose(err error) bool {
	var refusal *Error
	var unknown *UnknownOutcomeError
	if errors.As(err, &unknown) {
		c.lost.code = unknown.Code
	} else if errors.As(err, &refusal) && refusal.Code != ErrCondition && !(c.closing && refusal.Code == ErrClosed) {
		c.lost.code = refusal.Code
	} else {
		return false
	}
	c.lost.count++
	return true
}

// Flush waits for all appends that were started before. It returns an [UndeliveredError] for those
// that are late, and for all failures of the client that no [Pending.Wait] has returned.
func (c *Client) Flush(ctx context.Context) error {
	return c.flush(ctx, func(f *flight) int { return f.inFlight })
}

func (c *Client) flush(ctx context.Context, unended func(*flight) int) error {
	var left []*flight
	if err := c.locked(func() error { c.endLinger(); left = slices.Clone(c.flights); return nil }); err != nil {
		return err
	}
	left = slices.DeleteFunc(left, func(f *flight) bool { return f == nil })
	_ = c.wait(ctx, c.deadline(ctx), func() (bool, error) { // what is left says more than the error
		for len(left) > 0 && unended(left[0]) == 0 {
			left = left[1:]
		}
		return len(left) == 0, nil
	})
	c.mu.Lock()
	defer c.mu.Unlock()
	report := UndeliveredError{c.lost.count, C.LEAT_EDEADLINE}
	if report.Count > 0 {
		report.Code = c.lost.code
	}
	for _, f := range left {
		report.Count += unended(f)
	}
	if report.Count == 0 {
		return nil
	}
	return &report
}

func (c *Client) isIn(state C.unsigned) bool { return c.isOpen() && C.leat_state(c.raw, state) != 0 }

func (c *Client) endLinger() {
	if c.linger > 0 && c.isOpen() {
		C.leat_bulk_append(c.raw, nil, 0, C.LEAT_ACK_DURABLE, 0, &c.out.bytes)
	}
}

// dispatch has outstanding work go on without further calls.
func (c *Client) dispatch() {
	if !c.hasCourier && c.isIn(C.LEAT_STATE_BUSY) {
		c.hasCourier = true
		go c.deliver()
	}
}

func (c *Client) deliver() {
	for busy := true; busy; {
		pumps := c.pumps.Load()
		if time.Sleep(min(courierDelay, cmp.Or(c.linger/2, courierDelay))); pumps != c.pumps.Load() {
			continue
		}
		c.mu.Lock()
		for c.isOpen() && c.sleeper == nil && !c.armed {
			c.pump(0)
		}
		c.endLinger()
		if busy = c.isIn(C.LEAT_STATE_BUSY); busy {
			_ = c.sleep(context.Background(), time.Time{}) // nothing expires
		}
		c.hasCourier = busy
		c.mu.Unlock()
	}
}
