// SPDX-License-Identifier: Apache-2.0

package leat

/*
#include "libleat.h"

static int64_t offer(struct leat_caller *caller, char *data, size_t length, uint64_t deadline_ns)
{
    const struct leat_request request = {.size = sizeof(request), .data = data, .length = length, .deadline_ns = deadline_ns};
    return leat_caller_submit(caller, &request, NULL);
}
*/
import "C"

import (
	"cmp"
	"context"
	"sync"
	"time"
)

const (
	callerPoll  = 50 * time.Millisecond
	callerRetry = 200 * time.Microsecond
)

// CallerOptions configure a session. The listeners may be nil. They run on the caller's own
// goroutine, so they must not call its methods.
type CallerOptions struct {
	Label          string        // for [Service.OnSessionOpen]
	Timeout        time.Duration // of the open and of each call; default: [Options.Timeout]
	SessionTimeout time.Duration // the silence after which the session expires; default: 10 s
	MaxInFlight    uint32        // default: 4,096 calls
	OnEvent        func(Event)
	OnConnection   func(isUp bool)
	OnEnd          func(error) // the session has ended without a Close

	// DirectReplies come through shared memory from a process on the caller's node, if there is one,
	// and are not logged.
	DirectReplies bool
}

// A Caller is one session with a service. Its calls are applied in the order of their starts, each
// at most once. Goroutines may share it. It has its own connection, and must be closed.
type Caller struct {
	Session uint64

	options CallerOptions
	raw     *C.struct_leat_caller
	turn    chan struct{} // only its holder waits for room
	done    chan struct{}

	mu    sync.Mutex // guards the rest
	calls []*Call    // in flight, oldest first
	end   error      // it starts no more calls
	lost  UndeliveredError
}

// A Call is a command that was started.
type Call struct {
	done  chan struct{}
	reply []byte
	err   error
}

// Service opens a session with a replicated service.
func (c *Client) Service(ctx context.Context, name string, options CallerOptions) (*Caller, error) {
	if err := c.locked(func() error { return cmp.Or(checkName(name), checkName(options.Label)) }); err != nil {
		return nil, err
	}
	options.Timeout = max(cmp.Or(options.Timeout, c.timeout), 1)
	caller := &Caller{options: options, turn: make(chan struct{}, 1), done: make(chan struct{})}
	opened := make(chan error, 1)
	go caller.run(c.socket, name, opened)
	select {
	case err := <-opened:
		if err != nil {
			return nil, err
		}
		return caller, nil
	case <-ctx.Done():
		caller.refuse(closed("caller"))
		return nil, expired(ctx.Err())
	}
}

// Call returns the reply, [ErrRejected], an unknown outcome, or an error for which nothing was sent.
func (c *Caller) Call(ctx context.Context, command []byte) ([]byte, error) {
	return c.CallBefore(ctx, time.Time{}, command)
}

// CallBefore is [Caller.Call] with a deadline in log time. A call that reaches the log later gets
// [ErrRejected], and is not applied. The zero time is no deadline. That of ctx only ends the wait.
func (c *Caller) CallBefore(ctx context.Context, deadline time.Time, command []byte) ([]byte, error) {
	call, err := c.StartBefore(ctx, deadline, command)
	if err != nil {
		return nil, err
	}
	return call.Wait(ctx)
}

// Start waits only for room. After an error nothing was sent.
func (c *Caller) Start(ctx context.Context, command []byte) (*Call, error) {
	return c.StartBefore(ctx, time.Time{}, command)
}

// StartBefore starts [Caller.CallBefore].
func (c *Caller) StartBefore(ctx context.Context, deadline time.Time, command []byte) (*Call, error) {
	waitsUntil := time.Now().Add(c.options.Timeout)
	select {
	case c.turn <- struct{}{}:
		defer func() { <-c.turn }()
	case <-ctx.Done():
	}
	for ; ; time.Sleep(callerRetry) {
		if _, err := timeLeft(ctx, waitsUntil); err != nil {
			return nil, err
		}
		if call, err := c.offer(command, logDeadline(deadline)); call != nil || err != nil {
			return call, err
		}
	}
}

// Wait returns the reply. If ctx ends first, the outcome is unknown, and Wait may be repeated.
func (c *Call) Wait(ctx context.Context) ([]byte, error) {
	select {
	case <-c.done:
		return c.reply, c.err
	case <-ctx.Done():
		return nil, unknownAfter(expired(ctx.Err()))
	}
}

// Close waits for the pending calls, and closes the session. It reports those without a reply.
func (c *Caller) Close() error {
	c.refuse(closed("caller"))
	if <-c.done; c.lost.Count > 0 {
		return &c.lost
	}
	return nil
}

// logDeadline returns 0 only for no deadline.
func logDeadline(deadline time.Time) C.uint64_t {
	if deadline.IsZero() {
		return 0
	}
	return max(logTime(deadline), 1)
}

func (c *Caller) refuse(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.end = cmp.Or(c.end, err)
}

func (c *Caller) offer(command []byte, deadline C.uint64_t) (*Call, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.end != nil {
		return nil, c.end
	}
	switch number := C.offer(c.raw, chars(command), C.size_t(len(command)), deadline); {
	case number == C.LEAT_EAGAIN || number == C.LEAT_ENOSESSION: // the next poll learns the reason
		return nil, nil
	case number == C.LEAT_EVERSION:
		return nil, &Error{Code: Code(number), text: "a deadline needs the service's format 2: see 'leat service upgrade'"}
	case number < 0:
		return nil, errorOf(C.int(number))
	}
	c.calls = append(c.calls, &Call{done: make(chan struct{})})
	return c.calls[len(c.calls)-1], nil
}

func (c *Caller) open(socket, name string) error {
	var texts cStrings
	var raw *C.struct_leat_caller
	var session C.uint64_t
	defer texts.free()
	given := C.struct_leat_caller_options{size: C.sizeof_struct_leat_caller_options, socket: texts.add(socket),
		name: texts.add(name), label: texts.add(c.options.Label), timeout_ns: C.uint64_t(c.options.Timeout),
		session_timeout_ns: C.uint64_t(c.options.SessionTimeout), in_flight_max: C.uint32_t(c.options.MaxInFlight),
		explanation: texts.explanation(), explanation_bytes: explanationBytes}
	if c.options.OnEvent != nil || c.options.OnConnection != nil {
		given.flags = C.LEAT_CALLER_EVENTS
	}
	if c.options.DirectReplies {
		given.flags |= C.LEAT_CALLER_DIRECT
	}
	code := Code(C.leat_caller_open(&given, &raw, &session))
	if code == C.LEAT_EDEADLINE {
		code = ErrTimeout
	}
	if code < 0 {
		return &Error{Code: code, text: C.GoString(given.explanation)}
	}
	c.raw, c.Session = raw, uint64(session)
	return nil
}

func (c *Caller) run(socket, name string, opened chan<- error) {
	defer close(c.done)
	if opened <- c.open(socket, name); c.raw == nil {
		return
	}
	defer C.leat_caller_close(c.raw)
	for replies := make([]C.struct_leat_reply, 256); c.hasWork(); {
		count := C.leat_caller_poll(c.raw, &replies[0], C.uint(len(replies)), C.uint64_t(callerPoll))
		if count < 0 {
			err := &Error{Code: Code(count), text: string(copyOf(replies[0].data, replies[0].length))}
			for c.refuse(err); c.hasWork(); {
				c.endCall(nil, C.int32_t(count))
			}
			tell[error](c.options.OnEnd, err)
		}
		for _, reply := range replies[:max(count, 0)] {
			switch data := copyOf(reply.data, reply.length); reply.kind {
			case C.LEAT_REPLY_CALL:
				c.endCall(data, reply.error)
			case C.LEAT_REPLY_EVENT:
				tell(c.options.OnEvent, Event{copyOf(reply.key, reply.key_length), data, c.Session})
			case C.LEAT_REPLY_CONNECTION:
				tell(c.options.OnConnection, reply.error == 0)
			}
		}
	}
}

func (c *Caller) hasWork() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.end == nil || len(c.calls) > 0
}

func (c *Caller) endCall(data []byte, code C.int32_t) {
	c.mu.Lock()
	defer c.mu.Unlock()
	call := c.calls[0]
	c.calls[0], c.calls = nil, c.calls[1:]
	if call.reply, call.err = replyOf(data, Code(code)); c.end != nil && code != 0 && Code(code) != ErrRejected {
		c.lost = UndeliveredError{c.lost.Count + 1, Code(code)}
	}
	close(call.done)
}

func replyOf(data []byte, code Code) ([]byte, error) {
	switch code {
	case 0:
		return data, nil
	case ErrRejected:
		return nil, &Error{Code: code, text: string(data)}
	}
	return nil, outcomeOf(C.LEAT_END_UNKNOWN, Error{Code: code})
}
