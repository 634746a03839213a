// SPDX-License-Identifier: Apache-2.0

package leat

// #include "libleat.h"
import "C"

import (
	"cmp"
	"context"
	"strings"
	"time"
)

const (
	eventQueueBytes    = 256 << 10 // with more in its queue, a session pauses until half of that is left
	eventOverheadBytes = 64
)

// SessionsOptions configure [Sessions]. All but Events are as in [CallerOptions], for each session.
type SessionsOptions struct {
	Events bool // each session keeps its events for [Session.NextEvent]

	Timeout        time.Duration
	SessionTimeout time.Duration
	MaxInFlight    uint32
	DirectReplies  bool
	OnConnection   func(isUp bool)
	OnEnd          func(error) // the whole handle has failed
}

// SessionOptions configure one of many sessions.
type SessionOptions struct {
	Label          string        // for [Service.OnSessionOpen]
	SessionTimeout time.Duration // default: that of [SessionsOptions]
	User           string        // only through gateways; empty: the login of [Gateways]
	Password       Password
}

// Sessions are up to 4,096 sessions with a service, which share one connection and one goroutine.
// Goroutines may share the handle. It must be closed.
type Sessions struct {
	dispatcher *dispatcher
	hasEvents  bool
	turn       chan struct{} // of the opens
}

// An Opening is a session whose open was started.
type Opening struct {
	session *Session
}

// A Session is one of many [Sessions]. It has its own identity, expiry, order of calls and events.
// Goroutines may share it.
type Session struct {
	ID uint64 // as the service knows it

	caller    Caller
	hasEvents bool
	opened    chan struct{} // closed also after a failed open
	ended     chan struct{}

	// The dispatcher's mutex guards these.
	events       []Event // they lack the ID, because the first ones can precede it
	eventBytes   int
	isPaused     bool
	isDiscarding bool
	changed      chan struct{} // nil: nobody waits
}

// Sessions makes a handle for many sessions with a replicated service. It has none yet.
func (c *Client) Sessions(ctx context.Context, name string, options SessionsOptions) (*Sessions, error) {
	return options.open(ctx, name, c.dispatcher)
}

// Sessions is [Client.Sessions] through these gateways. It connects at the first open.
func (g Gateways) Sessions(ctx context.Context, name string, options SessionsOptions) (*Sessions, error) {
	return options.open(ctx, name, g.dispatcher)
}

func (o SessionsOptions) open(ctx context.Context, name string,
	dispatch func(context.Context, string, CallerOptions, C.uint32_t) (*dispatcher, error)) (*Sessions, error) {
	flags := C.uint32_t(C.LEAT_CALLER_SESSIONS)
	if o.Events {
		flags |= C.LEAT_CALLER_EVENTS
	}
	d, err := dispatch(ctx, name, CallerOptions{Timeout: o.Timeout, SessionTimeout: o.SessionTimeout,
		MaxInFlight: o.MaxInFlight, DirectReplies: o.DirectReplies, OnConnection: o.OnConnection, OnEnd: o.OnEnd}, flags)
	if err != nil {
		return nil, err
	}
	return &Sessions{d, o.Events, make(chan struct{}, 1)}, nil
}

// Open opens a session, and waits until the service has seen it.
func (s *Sessions) Open(ctx context.Context, options SessionOptions) (*Session, error) {
	opening, err := s.StartOpen(ctx, options)
	if err != nil {
		return nil, err
	}
	return opening.Wait(ctx)
}

// StartOpen starts [Sessions.Open]. It waits only for room.
func (s *Sessions) StartOpen(ctx context.Context, options SessionOptions) (*Opening, error) {
	if err := checkName(options.Label); err != nil {
		return nil, err
	} else if strings.ContainsRune(options.User+string(options.Password), 0) {
		return nil, invalid("a login must not have a zero byte")
	}
	d := s.dispatcher
	return withRoom(ctx, d.options.Timeout, s.turn, func() (*Opening, error) {
		d.mu.Lock()
		defer d.mu.Unlock()
		if d.end != nil {
			return nil, d.end
		}
		handle := d.add(options)
		if handle == C.LEAT_EAGAIN {
			return nil, nil
		} else if handle < 0 {
			return nil, errorOf(C.int(handle))
		}
		d.sessions[handle] = &Session{caller: Caller{dispatcher: d, handle: handle, turn: make(chan struct{}, 1)},
			hasEvents: s.hasEvents, opened: make(chan struct{}), ended: make(chan struct{})}
		return &Opening{d.sessions[handle]}, nil
	})
}

// Close waits for the pending calls, and closes all sessions. It reports calls without a reply.
func (s *Sessions) Close() error {
	d := s.dispatcher
	d.refuse(closed("caller"))
	d.mu.Lock()
	for _, session := range d.sessions { // the calls of a paused one would not end
		session.beginClose()
	}
	d.mu.Unlock()
	return d.close()
}

// Wait returns the open session. If ctx ends first, the session is closed.
func (o *Opening) Wait(ctx context.Context) (*Session, error) {
	s, d := o.session, o.session.caller.dispatcher
	select {
	case <-s.opened:
	case <-ctx.Done():
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if s.ID != 0 {
		return s, nil
	} else if s.caller.end != nil {
		return nil, s.caller.end
	}
	s.beginClose()
	return nil, expired(ctx.Err())
}

// Call is [Caller.Call] in this session.
func (s *Session) Call(ctx context.Context, command []byte) ([]byte, error) {
	return s.caller.Call(ctx, command)
}

// CallBefore is [Caller.CallBefore] in this session.
func (s *Session) CallBefore(ctx context.Context, deadline time.Time, command []byte) ([]byte, error) {
	return s.caller.CallBefore(ctx, deadline, command)
}

// Start is [Caller.Start] in this session.
func (s *Session) Start(ctx context.Context, command []byte) (*Call, error) {
	return s.caller.Start(ctx, command)
}

// StartBefore is [Caller.StartBefore] in this session.
func (s *Session) StartBefore(ctx context.Context, deadline time.Time, command []byte) (*Call, error) {
	return s.caller.StartBefore(ctx, deadline, command)
}

// Query is [Caller.Query] with this session's login.
func (s *Session) Query(ctx context.Context, request []byte) ([]byte, error) {
	return s.caller.Query(ctx, request)
}

// StartQuery starts [Session.Query].
func (s *Session) StartQuery(ctx context.Context, request []byte) (*Call, error) {
	return s.caller.StartQuery(ctx, request)
}

// NextEvent waits for the session's next event. [ErrSessionEnded] follows the last event of an ended
// session. While 256 KiB of its events are not taken, the session's replies wait too.
func (s *Session) NextEvent(ctx context.Context) (Event, error) {
	if !s.hasEvents {
		return Event{}, invalid("NextEvent needs SessionsOptions.Events")
	}
	for {
		event, changed, err := s.take()
		if changed == nil {
			return event, err
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return Event{}, expired(ctx.Err())
		}
	}
}

// Close closes the session behind its calls, and discards the events that were not taken. The end of
// ctx only ends the wait.
func (s *Session) Close(ctx context.Context) error {
	d := s.caller.dispatcher
	d.mu.Lock()
	s.beginClose()
	d.mu.Unlock()
	select {
	case <-s.ended:
		return nil
	case <-ctx.Done():
		return expired(ctx.Err())
	}
}

// take gives an event, an error, or else a channel to wait for.
func (s *Session) take() (Event, <-chan struct{}, error) {
	d := s.caller.dispatcher
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(s.events) > 0 {
		event := s.events[0]
		s.events[0], s.events = Event{}, s.events[1:]
		s.regulate(-eventBytes(event))
		event.Session = s.ID
		return event, nil, nil
	} else if s.caller.end != nil {
		return Event{}, nil, s.caller.end
	} else if s.changed == nil {
		s.changed = make(chan struct{})
	}
	return Event{}, s.changed, nil
}

func eventBytes(event Event) int { return eventOverheadBytes + len(event.Key) + len(event.Value) }

// The methods below need the dispatcher's mutex.

func (s *Session) regulate(moreBytes int) {
	s.eventBytes += moreBytes
	if !s.isPaused && s.eventBytes > eventQueueBytes {
		s.isPaused = true
		s.caller.dispatcher.control(s.caller.handle, C.LEAT_REQUEST_PAUSE)
	} else if s.isPaused && s.eventBytes <= eventQueueBytes/2 {
		s.isPaused = false
		s.caller.dispatcher.control(s.caller.handle, C.LEAT_REQUEST_CONTINUE)
	}
}

func (s *Session) notify() {
	if s.changed != nil {
		close(s.changed)
		s.changed = nil
	}
}

func (s *Session) queue(event Event) {
	if s.hasEvents && !s.isDiscarding {
		s.events = append(s.events, event)
		s.regulate(eventBytes(event))
		s.notify()
	}
}

func (s *Session) beginClose() {
	if s.caller.end == nil {
		s.caller.dispatcher.control(s.caller.handle, C.LEAT_REQUEST_CLOSE)
	}
	s.caller.end, s.events, s.isDiscarding = closed("session"), nil, true
	s.notify()
}

func (s *Session) finish(why error) {
	delete(s.caller.dispatcher.sessions, s.caller.handle)
	s.caller.end = cmp.Or(s.caller.end, why)
	if s.ID == 0 {
		close(s.opened)
	}
	close(s.ended)
	s.notify()
}
