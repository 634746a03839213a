// SPDX-License-Identifier: Apache-2.0

// Package leat is the client of Leat, a replicated log. It reaches the node on this host through
// libleat and shared memory. Start with [Attach].
//
// Goroutines may share a client, its logs and its topics. A context without a deadline gets
// [Options.Timeout], except in a reader that follows.
package leat

// #cgo LDFLAGS: -lleat-service -lleat
// #include "libleat.h"
import "C"

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"unsafe"
)

// Options configure a client. The zero value has the defaults.
type Options struct {
	Socket      string        // default: $LEAT_SOCKET, else /run/leat/leat.sock or the local cluster
	Timeout     time.Duration // default: 30 s
	MaxInFlight uint32        // default: 4,096 appends, or 32,768 with a linger
	Linger      time.Duration // keyed records wait up to this long, to be gathered by partition
}

// A Client is a connection to a node. It survives restarts of that node, and must be closed.
type Client struct {
	socket     string
	timeout    time.Duration
	linger     time.Duration
	descriptor C.int
	users      atomic.Int32 // goroutines in wait
	closed     atomic.Bool
	pumps      atomic.Uint64

	mu      sync.Mutex // guards the rest, and every call into libleat
	raw     *C.struct_leat_client
	armed   bool          // nothing was started since leat_poll found no results
	sleeper chan struct{} // while a goroutine sleeps on the descriptor; closed when it wakes
	results []C.struct_leat_result
	flights []*flight
	free    []uint32 // indexes of flights
	scratch []byte
	out     *outputs

	lost       losses
	closing    bool // it starts no more appends
	hasCourier bool // a goroutine drives it while nobody waits
}

// outputs are libleat's ret_ arguments. Local variables would be allocated at each call.
type outputs struct {
	bytes    C.size_t
	overflow unsafe.Pointer
	call     *C.struct_leat_call
}

// LibraryVersion returns the release of libleat.
func LibraryVersion() string { return C.GoString(C.leat_version()) }

// Attach connects to the node. It waits for one that is starting: until the deadline of ctx, else
// for [Options.Timeout] if that is given, else for 5 s.
func Attach(ctx context.Context, options Options) (*Client, error) {
	deadline, ok := ctx.Deadline()
	if !ok {
		deadline = time.Now().Add(cmp.Or(options.Timeout, 5*time.Second))
	}
	if err := checkName(options.Socket); err != nil {
		return nil, err
	}
	var reason error
	for slice := C.uint64_t(250e6); ; { // nothing cancels leat_attach
		left, err := timeLeft(ctx, deadline)
		if errors.Is(err, context.Canceled) {
			return nil, err
		} else if err != nil {
			return nil, cmp.Or(reason, err)
		}
		c, failure := attach(options, min(left, slice))
		if failure == nil {
			return c, nil
		}
		switch failure.Code {
		case C.LEAT_EDEADLINE: // the node is slow
			slice, reason = 2*slice, cmp.Or[error](reason, failure)
		case ErrNoNode, ErrTimeout, ErrClosed, C.LEAT_EQUOTA:
			reason = failure
		default:
			return nil, failure
		}
	}
}

func attach(options Options, timeout C.uint64_t) (*Client, *Error) {
	c := &Client{timeout: cmp.Or(options.Timeout, 30*time.Second), results: make([]C.struct_leat_result, 256), out: new(outputs)}
	given := C.struct_leat_options{in_flight_max: C.uint32_t(options.MaxInFlight), attach_timeout_ns: timeout, explanation_bytes: 256}
	c.socket, c.linger = options.Socket, max(options.Linger, 0)
	given.linger_ns = C.uint64_t(c.linger)
	given.explanation = (*C.char)(C.malloc(given.explanation_bytes))
	defer C.free(unsafe.Pointer(given.explanation))
	if options.Socket != "" {
		given.socket = C.CString(options.Socket)
		defer C.free(unsafe.Pointer(given.socket))
	}
	var raw *C.struct_leat_client
	if rc := C.leat_attach(&given, &raw); rc < 0 {
		return nil, &Error{Code: Code(rc), text: C.GoString(given.explanation)}
	}
	c.raw, c.descriptor = raw, C.leat_nonblocking(raw)
	if c.descriptor < 0 {
		C.leat_detach(raw)
		return nil, &Error{Code: Code(c.descriptor)}
	}
	return c, nil
}

// IsNodeUp reports whether the client is open, and a node listens at its socket.
func (c *Client) IsNodeUp() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.isIn(C.LEAT_STATE_NODE_UP)
}

// IsInContact reports whether the node runs, and knows a leader of each log that this client reads.
// This tells a node that is hung or cut off from a quiet log.
func (c *Client) IsInContact() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.isIn(C.LEAT_STATE_NODE_UP) && !c.isIn(C.LEAT_STATE_NODE_SILENT|C.LEAT_STATE_NO_LEADER)
}

// Close is Shutdown within [Options.Timeout].
func (c *Client) Close() error { return c.Shutdown(context.Background()) }

// Shutdown flushes, and closes the client with its topics and readers. It closes them also if it
// returns an [UndeliveredError].
func (c *Client) Shutdown(ctx context.Context) error {
	defer c.detach()
	_ = c.locked(func() error { c.closing = true; return nil })
	if err := c.flush(ctx, func(f *flight) int { return f.inFlight - f.givenUp }); !errors.Is(err, ErrClosed) {
		return err
	}
	return nil
}

func (c *Client) detach() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.isOpen() {
		return
	}
	c.closed.Store(true)
	if woken := c.sleeper; woken != nil {
		C.leat_wake(c.raw)
		c.mu.Unlock()
		<-woken
		c.mu.Lock()
	}
	for c.armed = false; !c.armed; {
		c.pump(0)
	}
	C.leat_detach(c.raw)
	c.raw, c.flights = nil, nil
}

func (c *Client) isOpen() bool { return c.raw != nil && !c.closed.Load() }

// locked runs a step that does not wait.
func (c *Client) locked(step func() error) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.isOpen() {
		return closed("client")
	}
	return step()
}

func checkName(name string) error {
	if len(name) >= C.LEAT_LONG_NAME_BYTES || strings.ContainsRune(name, 0) {
		return invalid("a name has at most 255 bytes, and no zero byte")
	}
	return nil
}
