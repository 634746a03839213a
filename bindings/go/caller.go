// SPDX-License-Identifier: Apache-2.0

package leat

// #include "libleat.h"
import "C"

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"time"
)

const callerRetry = 200 * time.Microsecond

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

	dispatcher *dispatcher
	handle     C.int64_t     // 0, unless it is one of many sessions
	turn       chan struct{} // only its holder waits for room

	// The dispatcher's mutex guards these.
	calls []*Call // in flight, oldest first
	end   error   // it starts no more calls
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
	d, err := c.dispatcher(ctx, name, options, 0)
	if err != nil {
		return nil, err
	}
	return d.only, nil
}

// Service is [Client.Service] through these gateways. The default timeout is 30 s.
func (g Gateways) Service(ctx context.Context, name string, options CallerOptions) (*Caller, error) {
	d, err := g.dispatcher(ctx, name, options, 0)
	if err != nil {
		return nil, err
	}
	return d.only, nil
}

func (c *Client) dispatcher(ctx context.Context, name string, options CallerOptions, flags C.uint32_t) (*dispatcher, error) {
	if err := c.locked(func() error { return cmp.Or(checkName(name), checkName(options.Label)) }); err != nil {
		return nil, err
	}
	options.Timeout = cmp.Or(options.Timeout, c.timeout)
	return openDispatcher(ctx, c.socket, Gateways{}, name, options, flags)
}

func (g Gateways) dispatcher(ctx context.Context, name string, options CallerOptions, flags C.uint32_t) (*dispatcher, error) {
	addresses := strings.Join(g.Addresses, ",")
	if addresses == "" || strings.ContainsRune(addresses+g.User+string(g.Password)+g.CAFile, 0) {
		return nil, invalid("Gateways needs an address, and none of its strings may have a zero byte")
	}
	if err := cmp.Or(checkName(name), checkName(options.Label)); err != nil {
		return nil, err
	}
	options.Timeout = cmp.Or(options.Timeout, 30*time.Second)
	return openDispatcher(ctx, "", g, name, options, flags)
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
	d, turn := c.dispatcher, c.turn
	if flags == C.LEAT_REQUEST_QUERY {
		turn = d.queryTurn
	}
	return withRoom(ctx, d.options.Timeout, turn, func() (*Call, error) { return d.offer(c, flags, data, deadline) })
}

// withRoom waits for its turn, and repeats try until that gives a result or an error.
func withRoom[T any](ctx context.Context, timeout time.Duration, turn chan struct{}, try func() (*T, error)) (*T, error) {
	waitsUntil := time.Now().Add(timeout)
	select {
	case turn <- struct{}{}:
		defer func() { <-turn }()
	case <-ctx.Done():
	}
	for ; ; time.Sleep(callerRetry) {
		if _, err := timeLeft(ctx, waitsUntil); err != nil {
			return nil, err
		}
		if result, err := try(); result != nil || err != nil {
			return result, err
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
func (c *Caller) Close() error { return c.dispatcher.close() }

// logDeadline returns 0 only for no deadline.
func logDeadline(deadline time.Time) C.uint64_t {
	if deadline.IsZero() {
		return 0
	}
	return max(logTime(deadline), 1)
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
	return nil, outcomeOf(C.LEAT_END_UNKNOWN, Error{Code: code, text: string(data)})
}
