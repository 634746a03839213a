// SPDX-License-Identifier: Apache-2.0

package leat

/*
#include "libleat.h"

static int64_t offer(struct leat_caller *caller, uint32_t flags, char *data, size_t length, uint64_t deadline_ns)
{
    const struct leat_request request = {.size = sizeof(request), .flags = flags, .data = data, .length = length, .deadline_ns = deadline_ns};
    return leat_caller_submit(caller, &request, NULL);
}
*/
import "C"

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"log/slog"
	"strings"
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
	// QueriesOnly opens no session. The caller then cannot call, and appends nothing.
	QueriesOnly bool
}

// Gateways lead to services through leat-grpc, from a host without a node.
type Gateways struct {
	Addresses []string // each is "HOST:PORT"
	User      string   // empty: no login
	Password  Password
	TLS       bool   // the system's certificates verify the gateways
	CAFile    string // or the certificates in this PEM file do
}

// A Password is a string that the packages fmt and log/slog do not print.
type Password string

// Format hides the password.
func (Password) Format(out fmt.State, _ rune) { _, _ = io.WriteString(out, "[hidden]") }

// LogValue hides the password.
func (Password) LogValue() slog.Value { return slog.StringValue("[hidden]") }

// MarshalText hides the password also where a struct is logged as JSON.
func (Password) MarshalText() ([]byte, error) { return []byte("[hidden]"), nil }

// A Caller is one session with a service. Its calls are applied in the order of their starts, each
// at most once. Goroutines may share it. It has its own connection, and must be closed.
type Caller struct {
	Session uint64

	options CallerOptions
	raw     *C.struct_leat_caller
	turns   [2]chan struct{} // of calls and of queries; only a turn's holder waits for room
	done    chan struct{}

	mu      sync.Mutex // guards the rest
	calls   []*Call    // in flight, oldest first
	queries []*Call    // likewise
	end     error      // it starts no more calls
	lost    UndeliveredError
}

// A Call is a command or a query that was started.
type Call struct {
	isQuery bool
	done    chan struct{}
	reply   []byte
	err     error
}

// Service opens a session with a replicated service.
func (c *Client) Service(ctx context.Context, name string, options CallerOptions) (*Caller, error) {
	if err := c.locked(func() error { return cmp.Or(checkName(name), checkName(options.Label)) }); err != nil {
		return nil, err
	}
	options.Timeout = cmp.Or(options.Timeout, c.timeout)
	return openCaller(ctx, c.socket, Gateways{}, name, options)
}

// Service is [Client.Service] through these gateways. The default timeout is 30 s.
func (g Gateways) Service(ctx context.Context, name string, options CallerOptions) (*Caller, error) {
	addresses := strings.Join(g.Addresses, ",")
	if addresses == "" || strings.ContainsRune(addresses+g.User+string(g.Password)+g.CAFile, 0) {
		return nil, invalid("Gateways needs an address, and none of its strings may have a zero byte")
	}
	if err := cmp.Or(checkName(name), checkName(options.Label)); err != nil {
		return nil, err
	}
	options.Timeout = cmp.Or(options.Timeout, 30*time.Second)
	return openCaller(ctx, "", g, name, options)
}

func openCaller(ctx context.Context, socket string, gateways Gateways, name string, options CallerOptions) (*Caller, error) {
	options.Timeout = max(options.Timeout, 1)
	turns := [2]chan struct{}{make(chan struct{}, 1), make(chan struct{}, 1)}
	caller := &Caller{options: options, turns: turns, done: make(chan struct{})}
	opened := make(chan error, 1)
	go func() {
		defer close(caller.done)
		if opened <- caller.open(socket, gateways, name); caller.raw != nil {
			caller.run()
		}
	}()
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
	return c.start(ctx, 0, logDeadline(deadline), command)
}

// Query returns the answer of the service's [QueryHandler], which has seen every call that ended
// before. It appends nothing, so it may be repeated after any error, such as [ErrRejected],
// [ErrNoProcess] or [ErrTimeout].
func (c *Caller) Query(ctx context.Context, request []byte) ([]byte, error) {
	query, err := c.StartQuery(ctx, request)
	if err != nil {
		return nil, err
	}
	return query.Wait(ctx)
}

// StartQuery starts [Caller.Query].
func (c *Caller) StartQuery(ctx context.Context, request []byte) (*Call, error) {
	return c.start(ctx, C.LEAT_REQUEST_QUERY, 0, request)
}

func (c *Caller) start(ctx context.Context, flags C.uint32_t, deadline C.uint64_t, data []byte) (*Call, error) {
	waitsUntil, turn := time.Now().Add(c.options.Timeout), c.turns[flags&C.LEAT_REQUEST_QUERY]
	select {
	case turn <- struct{}{}:
		defer func() { <-turn }()
	case <-ctx.Done():
	}
	for ; ; time.Sleep(callerRetry) {
		if _, err := timeLeft(ctx, waitsUntil); err != nil {
			return nil, err
		}
		if call, err := c.offer(flags, data, deadline); call != nil || err != nil {
			return call, err
		}
	}
}

// Wait returns the reply. If ctx ends first, a call's outcome is unknown, and Wait may be repeated.
func (c *Call) Wait(ctx context.Context) ([]byte, error) {
	select {
	case <-c.done:
		return c.reply, c.err
	case <-ctx.Done():
		if c.isQuery {
			return nil, expired(ctx.Err())
		}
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

func (c *Caller) offer(flags C.uint32_t, command []byte, deadline C.uint64_t) (*Call, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.end != nil {
		return nil, c.end
	}
	switch number := C.offer(c.raw, flags, chars(command), C.size_t(len(command)), deadline); {
	case number == C.LEAT_EAGAIN || number == C.LEAT_ENOSESSION: // the next poll learns the reason
		return nil, nil
	case number == C.LEAT_EVERSION:
		return nil, &Error{Code: Code(number), text: "a deadline needs the service's format 2: see 'leat service upgrade'"}
	case number == C.LEAT_EINVAL && c.options.QueriesOnly:
		return nil, invalid("this caller is only for queries")
	case number < 0:
		return nil, errorOf(C.int(number))
	case flags == C.LEAT_REQUEST_QUERY:
		c.queries = append(c.queries, &Call{isQuery: true, done: make(chan struct{})})
		return c.queries[len(c.queries)-1], nil
	}
	c.calls = append(c.calls, &Call{done: make(chan struct{})})
	return c.calls[len(c.calls)-1], nil
}

func (c *Caller) open(socket string, gateways Gateways, name string) error {
	var texts cStrings
	var raw *C.struct_leat_caller
	var session C.uint64_t
	defer texts.free()
	given := C.struct_leat_caller_options{size: C.sizeof_struct_leat_caller_remote_options, socket: texts.add(socket),
		name: texts.add(name), label: texts.add(c.options.Label), timeout_ns: C.uint64_t(c.options.Timeout),
		session_timeout_ns: C.uint64_t(c.options.SessionTimeout), in_flight_max: C.uint32_t(c.options.MaxInFlight),
		explanation: texts.explanation(), explanation_bytes: explanationBytes}
	if c.options.OnEvent != nil || c.options.OnConnection != nil {
		given.flags = C.LEAT_CALLER_EVENTS
	}
	if c.options.DirectReplies {
		given.flags |= C.LEAT_CALLER_DIRECT
	}
	if c.options.QueriesOnly {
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
	c.raw, c.Session = raw, uint64(session)
	return nil
}

func (c *Caller) run() {
	defer C.leat_caller_close(c.raw)
	for replies := make([]C.struct_leat_reply, 256); c.hasWork(); {
		count := C.leat_caller_poll(c.raw, &replies[0], C.uint(len(replies)), C.uint64_t(callerPoll))
		if count < 0 {
			err := &Error{Code: Code(count), text: string(copyOf(replies[0].data, replies[0].length))}
			c.refuse(err)
			for range len(c.queries) { // nothing is added after the refusal
				c.endQuery(nil, C.int32_t(count))
			}
			for c.hasWork() {
				c.endCall(nil, C.int32_t(count))
			}
			tell[error](c.options.OnEnd, err)
		}
		for _, reply := range replies[:max(count, 0)] {
			switch data := copyOf(reply.data, reply.length); reply.kind {
			case C.LEAT_REPLY_CALL:
				c.endCall(data, reply.error)
			case C.LEAT_REPLY_QUERY:
				c.endQuery(data, reply.error)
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
	return c.end == nil || len(c.calls)+len(c.queries) > 0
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

func (c *Caller) endQuery(data []byte, code C.int32_t) {
	c.mu.Lock()
	defer c.mu.Unlock()
	query := c.queries[0]
	c.queries[0], c.queries = nil, c.queries[1:]
	query.reply, query.err = answerOf(data, Code(code))
	close(query.done)
}

func answerOf(data []byte, code Code) ([]byte, error) {
	switch code {
	case 0:
		return data, nil
	case ErrTooBig:
		return nil, &Error{Code: code, text: "the answer is too large"}
	case C.LEAT_EDEADLINE:
		return nil, &Error{Code: ErrTimeout, text: string(data), cause: context.DeadlineExceeded}
	}
	return nil, &Error{Code: code, text: string(data)}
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
