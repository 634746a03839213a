// SPDX-License-Identifier: Apache-2.0

package leat

// #include "libleat.h"
import "C"

import (
	"context"
	"errors"
	"log"
	"math"
	"sync"
)

// A Role is what a process does for its service. Two processes can be publishers for a moment.
type Role string

// The roles.
const (
	Loading   Role = "loading"
	Standby   Role = "standby"
	Publisher Role = "publisher"
	Halted    Role = "halted"
)

// ServerOptions configure a process. The listeners run on its goroutine, and may be nil.
type ServerOptions struct {
	OnRole       func(Role)
	OnConnection func(isUp bool)

	// Queries makes the process answer queries. The service must be a [QueryHandler].
	Queries bool
}

// A Server is one process of a replicated service.
type Server[S Service] struct {
	client  *Client
	options ServerOptions
	machine machine[S]

	mu      sync.Mutex // guards the rest, and keeps the native server open
	hasRun  bool
	tickets C.uint64_t
	reads   map[C.uint64_t]func(error)
}

// NewServer joins a service. factory makes a new instance for each restore. The server has its own
// connections, which [Server.Run] closes.
func NewServer[S Service](c *Client, name string, factory func() S, options ServerOptions) (*Server[S], error) {
	s := &Server[S]{client: c, options: options, reads: map[C.uint64_t]func(error){}}
	if err := c.locked(func() error { return checkName(name) }); err != nil {
		return nil, err
	}
	var flags C.uint32_t
	if options.Queries {
		flags = C.LEAT_SERVER_QUERIES
	}
	if err := s.machine.open(c.socket, name, flags, factory); err != nil {
		return nil, err
	}
	return s, nil
}

// Run serves until ctx or a `leat service replay` ends, and then returns nil. A failure of the
// service matches [ErrRejected], and names the offset. [ErrDiffers] means that this process alone
// gives other output.
func (s *Server[S]) Run(ctx context.Context) error {
	s.mu.Lock()
	hasRun := s.hasRun
	s.hasRun = true
	s.mu.Unlock()
	if hasRun {
		return invalid("a server runs only once")
	}
	defer s.end()
	defer context.AfterFunc(ctx, func() { _, _ = s.ask(C.LEAT_ASK_STOP, 0, func(error) {}) })()
	for {
		if err := s.machine.step(math.MaxUint64); errors.Is(err, Code(C.LEAT_EEND)) {
			return nil
		} else if err != nil {
			return err
		}
		s.notice(s.machine.input)
	}
}

// Read calls look while the serving goroutine waits, once the state includes every command that was
// applied anywhere. look must not change the state. If it panics, Read returns [ErrRejected]. After
// any other error, it has not run.
func (s *Server[S]) Read(ctx context.Context, look func(S)) error {
	deadline, done := s.client.deadline(ctx), make(chan error, 1)
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	left, err := timeLeft(ctx, deadline)
	if err != nil {
		return err
	}
	ticket, err := s.ask(C.LEAT_ASK_READ, left, func(err error) {
		if err == nil {
			if _, cause := apart(func() { look(s.machine.instances[0]) }); cause != nil {
				err = &Error{Code: ErrRejected, text: "the read has failed: " + cause.Error()}
			}
		}
		done <- err
	})
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { s.endRead(ticket, expired(ctx.Err())) })()
	return <-done
}

func (s *Server[S]) ask(what uint32, timeout C.uint64_t, then func(error)) (C.uint64_t, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.reads == nil {
		return 0, closed("server")
	}
	s.tickets++
	err := errorOf(C.leat_server_ask(s.machine.raw, what, s.tickets, timeout))
	if err == nil {
		s.reads[s.tickets] = then
	}
	return s.tickets, err
}

func (s *Server[S]) endRead(ticket C.uint64_t, err error) {
	s.mu.Lock()
	then := s.reads[ticket]
	delete(s.reads, ticket)
	s.mu.Unlock()
	if then != nil {
		then(err)
	}
}

func (s *Server[S]) notice(input *C.struct_leat_input) {
	switch {
	case input.kind == C.LEAT_INPUT_ROLE:
		if input.code == C.LEAT_SERVER_HALTED {
			log.Printf("leat: the service is halted: %s", s.machine.data())
		}
		tell(s.options.OnRole, [...]Role{Loading, Standby, Publisher, Halted}[input.code])
	case input.kind == C.LEAT_INPUT_CONNECTION:
		tell(s.options.OnConnection, input.code == 1)
	case input.kind == C.LEAT_INPUT_READ && input.code == C.LEAT_EDEADLINE:
		s.endRead(input.id, expired(nil))
	case input.kind == C.LEAT_INPUT_READ:
		s.endRead(input.id, errorOf(C.int(input.code)))
	}
}

func tell[T any](listener func(T), news T) {
	if listener != nil {
		listener(news)
	}
}

func (s *Server[S]) end() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, then := range s.reads {
		then(closed("server"))
	}
	s.reads = nil
	s.machine.close()
}
