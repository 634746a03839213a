// SPDX-License-Identifier: Apache-2.0

// Package leat is the client of Leat, a replicated log. It reaches the node on this host through
// libleat and shared memory. Start with [Attach].
//
// Goroutines may share a client, its logs and its topics. A context without a deadline gets
// [Options.Timeout], except in a reader that follows.
package leat

// #cgo LDFLAGS: -lleat
// #include "libleat.h"
import "C"

import (
	"cmp"
	"context"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"unsafe"
)

// Options configure a client. The zero value has the defaults.
type Options struct {
	Socket      string        // default: $LEAT_SOCKET, else /run/leat/leat.sock
	Timeout     time.Duration // default: 30 s
	MaxInFlight uint32        // default: 4,096 appends
}

// A Client is a connection to a node. It survives restarts of that node, and must be closed.
type Client struct {
	timeout    time.Duration
	descriptor C.int
	users      atomic.Int32 // goroutines in wait
	closed     atomic.Bool

	mu      sync.Mutex // guards the rest, and every call into libleat
	raw     *C.struct_leat_client
	armed   bool          // nothing was started since leat_poll found no results
	sleeper chan struct{} // while a goroutine sleeps on the descriptor; closed when it wakes
	results []C.struct_leat_result
	flights []*flight
	free    []uint32 // indexes of flights
	scratch []byte
	out     *outputs
}

// outputs are libleat's ret_ arguments. Local variables would be allocated at each call.
type outputs struct {
	bytes    C.size_t
	overflow unsafe.Pointer
	call     *C.struct_leat_call
}

// LibraryVersion returns the release of libleat.
func LibraryVersion() string { return C.GoString(C.leat_version()) }

// Attach connects to the node. It waits up to 5 s for one that is starting.
func Attach(ctx context.Context, options Options) (*Client, error) {
	c := &Client{timeout: cmp.Or(options.Timeout, 30*time.Second), results: make([]C.struct_leat_result, 256), out: new(outputs)}
	left, err := timeLeft(ctx, c.deadline(ctx))
	if err = cmp.Or(err, checkName(options.Socket)); err != nil {
		return nil, err
	}
	given := C.struct_leat_options{in_flight_max: C.uint32_t(options.MaxInFlight), attach_timeout_ns: min(left, 5e9)}
	if options.Socket != "" {
		given.socket = C.CString(options.Socket)
		defer C.free(unsafe.Pointer(given.socket))
	}
	var raw *C.struct_leat_client
	if rc := C.leat_attach(&given, &raw); rc == C.LEAT_ENONODE {
		path := cmp.Or(options.Socket, os.Getenv("LEAT_SOCKET"), "/run/leat/leat.sock")
		return nil, &Error{Code: ErrNoNode, text: "no node answers at " + path + ": start leatd, or set LEAT_SOCKET to its socket"}
	} else if rc < 0 {
		return nil, errorOf(rc)
	}
	c.raw, c.descriptor = raw, C.leat_nonblocking(raw)
	if c.descriptor < 0 {
		C.leat_detach(raw)
		return nil, errorOf(c.descriptor)
	}
	return c, nil
}

// Close also closes the client's topics and readers. The outcome of appends in flight is unknown.
func (c *Client) Close() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.raw == nil || c.closed.Load() {
		return nil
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
	return nil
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
