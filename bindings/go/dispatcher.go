// SPDX-License-Identifier: Apache-2.0

package leat

/*
#include "libleat.h"

static int64_t offer(struct leat_caller *caller, int64_t handle, uint32_t flags, char *data, size_t length, uint64_t deadline_ns)
{
    const struct leat_session_request request = {
        {handle ? sizeof(request) : sizeof(request.base), flags, data, length, deadline_ns}, handle};
    return leat_caller_submit(caller, &request.base, NULL);
}
*/
import "C"

import (
	"cmp"
	"context"
	"strings"
	"sync"
)

const (
	callerTimeout = 1 << 62 // a close wakes the poll
	callerReplies = 256
)

// A dispatcher is a native caller, and the goroutine that takes its replies.
type dispatcher struct {
	options   CallerOptions
	only      *Caller // nil if it has many sessions
	queryTurn chan struct{}
	done      chan struct{}

	mu       sync.Mutex            // guards the rest, and the calls and events of its sessions
	raw      *C.struct_leat_caller // nil before the open and after the close; the goroutine alone changes it
	sessions map[C.int64_t]*Session
	pending  int     // the calls of all sessions
	queries  []*Call // in flight, oldest first
	end      error   // it starts no more calls
	lost     UndeliveredError
}

func openDispatcher(ctx context.Context, socket string, gateways Gateways, name string, options CallerOptions,
	flags C.uint32_t) (*dispatcher, error) {
	options.Timeout = max(options.Timeout, 1)
	d := &dispatcher{options: options, queryTurn: make(chan struct{}, 1), done: make(chan struct{}),
		sessions: map[C.int64_t]*Session{}}
	if flags&C.LEAT_CALLER_SESSIONS == 0 {
		d.only = &Caller{dispatcher: d, turn: make(chan struct{}, 1)}
	}
	opened := make(chan error, 1)
	go func() {
		defer close(d.done)
		if opened <- d.open(socket, gateways, name, flags); d.raw != nil {
			d.run()
		}
	}()
	select {
	case err := <-opened:
		if err != nil {
			return nil, err
		}
		return d, nil
	case <-ctx.Done():
		d.refuse(closed("caller"))
		return nil, expired(ctx.Err())
	}
}

func (d *dispatcher) close() error {
	d.refuse(closed("caller"))
	if <-d.done; d.lost.Count > 0 {
		return &d.lost
	}
	return nil
}

func (d *dispatcher) refuse(err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.control(0, C.LEAT_REQUEST_WAKE)
	d.end = cmp.Or(d.end, err)
}

// control needs the mutex, except on the goroutine.
func (d *dispatcher) control(handle C.int64_t, flag C.uint32_t) {
	if d.raw != nil {
		C.offer(d.raw, handle, flag, nil, 0, 0)
	}
}

// add needs the mutex. It returns as leat_caller_add.
func (d *dispatcher) add(options SessionOptions) C.int64_t {
	var texts cStrings
	defer texts.free()
	return C.leat_caller_add(d.raw, &C.struct_leat_session_options{size: C.sizeof_struct_leat_session_options,
		label: texts.add(options.Label), session_timeout_ns: C.uint64_t(options.SessionTimeout),
		user: texts.add(options.User), password: texts.add(string(options.Password))}, nil)
}

func (d *dispatcher) offer(c *Caller, flags C.uint32_t, command []byte, deadline C.uint64_t) (*Call, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := cmp.Or(d.end, c.end); err != nil {
		return nil, err
	}
	switch number := C.offer(d.raw, c.handle, flags, chars(command), C.size_t(len(command)), deadline); {
	case number == C.LEAT_EAGAIN:
		return nil, nil
	case number == C.LEAT_ENOSESSION && c == d.only: // the next poll learns the reason; one of many may be paused
		return nil, nil
	case number == C.LEAT_ENOSESSION:
		return nil, &Error{Code: ErrSessionEnded, text: "the session has ended"}
	case number == C.LEAT_EVERSION:
		return nil, &Error{Code: Code(number), text: "a deadline needs the service's format 2: see 'leat service info'"}
	case number == C.LEAT_EINVAL && d.options.QueriesOnly:
		return nil, invalid("this caller is only for queries")
	case number < 0:
		return nil, errorOf(C.int(number))
	case flags == C.LEAT_REQUEST_QUERY:
		d.queries = append(d.queries, &Call{isQuery: true, done: make(chan struct{})})
		return d.queries[len(d.queries)-1], nil
	}
	d.pending++
	c.calls = append(c.calls, &Call{done: make(chan struct{})})
	return c.calls[len(c.calls)-1], nil
}

func (d *dispatcher) open(socket string, gateways Gateways, name string, flags C.uint32_t) error {
	var texts cStrings
	var raw *C.struct_leat_caller
	var session C.uint64_t
	defer texts.free()
	given := C.struct_leat_caller_options{size: C.sizeof_struct_leat_caller_remote_options, socket: texts.add(socket),
		name: texts.add(name), label: texts.add(d.options.Label), timeout_ns: C.uint64_t(d.options.Timeout),
		session_timeout_ns: C.uint64_t(d.options.SessionTimeout), in_flight_max: C.uint32_t(d.options.MaxInFlight),
		explanation: texts.explanation(), explanation_bytes: explanationBytes, flags: flags}
	if d.options.OnEvent != nil || d.options.OnConnection != nil {
		given.flags |= C.LEAT_CALLER_EVENTS
	}
	if d.options.DirectReplies {
		given.flags |= C.LEAT_CALLER_DIRECT
	}
	if d.options.QueriesOnly {
		given.flags |= C.LEAT_CALLER_QUERIES_ONLY
	}
	if gateways.TLS {
		given.flags |= C.LEAT_CALLER_TLS
	}
	remote := C.struct_leat_caller_remote_options{base: given, gateways: texts.add(strings.Join(gateways.Addresses, ",")),
		user: texts.add(gateways.User), password: texts.add(string(gateways.Password)), ca_file: texts.add(gateways.CAFile)}
	code := Code(C.leat_caller_open(&remote.base, &raw, &session))
	if code == C.LEAT_EDEADLINE {
		code = ErrTimeout
	}
	if code < 0 {
		return &Error{Code: code, text: C.GoString(given.explanation)}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.raw = raw; d.only != nil {
		d.only.Session = uint64(session)
	}
	return nil
}

func (d *dispatcher) run() {
	defer d.release()
	if d.only != nil {
		for replies := make([]C.struct_leat_reply, callerReplies); d.hasWork(); {
			for i := range d.check(C.leat_caller_poll(d.raw, &replies[0], callerReplies, callerTimeout), &replies[0]) {
				d.deliver(0, &replies[i])
			}
		}
		return
	}
	for replies := make([]C.struct_leat_session_reply, callerReplies); d.hasWork(); {
		for i := range d.check(C.leat_caller_poll_sessions(d.raw, &replies[0], callerReplies, callerTimeout), &replies[0].base) {
			d.deliver(replies[i].handle, &replies[i].base)
		}
	}
}

func (d *dispatcher) release() {
	d.mu.Lock()
	raw := d.raw
	d.raw = nil
	d.mu.Unlock()
	C.leat_caller_close(raw)
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, session := range d.sessions {
		session.finish(d.end)
	}
}

// check returns a poll's count of replies. After an error, it ends everything.
func (d *dispatcher) check(count C.int, first *C.struct_leat_reply) int {
	if count >= 0 {
		return int(count)
	}
	err := &Error{Code: Code(count), text: string(copyOf(first.data, first.length))}
	d.refuse(err)
	d.mu.Lock()
	for len(d.queries) > 0 {
		d.endQuery(nil, err.Code)
	}
	for d.only != nil && len(d.only.calls) > 0 {
		d.endCall(d.only, nil, err.Code)
	}
	for _, session := range d.sessions {
		for len(session.caller.calls) > 0 {
			d.endCall(&session.caller, nil, err.Code)
		}
	}
	d.mu.Unlock()
	tell[error](d.options.OnEnd, err)
	return 0
}

func (d *dispatcher) deliver(handle C.int64_t, reply *C.struct_leat_reply) {
	data, code := copyOf(reply.data, reply.length), Code(reply.error)
	if reply.kind == C.LEAT_REPLY_CONNECTION {
		tell(d.options.OnConnection, code == 0)
		return
	} else if reply.kind == C.LEAT_REPLY_EVENT && d.only != nil {
		tell(d.options.OnEvent, Event{copyOf(reply.key, reply.key_length), data, d.only.Session})
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	switch session := d.sessions[handle]; {
	case reply.kind == C.LEAT_REPLY_QUERY:
		d.endQuery(data, code)
	case d.only != nil:
		d.endCall(d.only, data, code)
	case reply.kind == C.LEAT_REPLY_CALL:
		d.endCall(&session.caller, data, code)
	case reply.kind == C.LEAT_REPLY_EVENT:
		session.queue(Event{Key: copyOf(reply.key, reply.key_length), Value: data})
	case reply.kind == C.LEAT_REPLY_OPENED:
		session.ID = uint64(reply.number)
		close(session.opened)
	case reply.kind == C.LEAT_REPLY_CLOSED:
		if code != 0 && session.ID != 0 { // as for a Caller, the cause is only in the text
			code = ErrSessionEnded
		} else if code == C.LEAT_EDEADLINE {
			code = ErrTimeout
		}
		session.finish(&Error{Code: cmp.Or(code, ErrClosed), text: string(data)})
	}
}

func (d *dispatcher) hasWork() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.end == nil || d.pending+len(d.queries) > 0
}

// endCall needs the mutex.
func (d *dispatcher) endCall(c *Caller, data []byte, code Code) {
	call := c.calls[0]
	c.calls[0], c.calls = nil, c.calls[1:]
	d.pending--
	if call.reply, call.err = replyOf(data, code); d.end != nil && code != 0 && code != ErrRejected {
		d.lost = UndeliveredError{d.lost.Count + 1, code}
	}
	close(call.done)
}

// endQuery needs the mutex.
func (d *dispatcher) endQuery(data []byte, code Code) {
	query := d.queries[0]
	d.queries[0], d.queries = nil, d.queries[1:]
	query.reply, query.err = answerOf(data, code)
	close(query.done)
}
