// SPDX-License-Identifier: Apache-2.0

package leat

// #include "libleat.h"
import "C"

import (
	"cmp"
	"time"
)

// A Harness drives a service in a unit test, without a cluster. It runs two instances, and restores
// the second from its snapshot after each record. A method returns [ErrDiffers] if their outputs
// differ, and the service's own error if that fails.
type Harness[S Service] struct {
	Time   time.Time // of the next record; it must not fall
	Events []Event

	machine  machine[S]
	sessions uint64
}

// NewHarness returns a harness whose clock starts in 1970. It must be closed.
func NewHarness[S Service](factory func() S) (*Harness[S], error) {
	h := &Harness[S]{Time: time.Unix(0, 0).UTC()}
	err := h.machine.open("", "", C.LEAT_SERVER_TEST, factory)
	if err == nil {
		_, err = h.settle(replyOf)
	}
	return h, err
}

// Close frees the harness.
func (h *Harness[S]) Close() {
	h.machine.close()
}

// Service returns the first instance.
func (h *Harness[S]) Service() S { return h.machine.instances[0] }

// Call returns the reply. With the session 0, the command is a plain record.
func (h *Harness[S]) Call(session uint64, command []byte) ([]byte, error) {
	return h.CallBefore(session, time.Time{}, command)
}

// CallBefore acts as [Caller.CallBefore].
func (h *Harness[S]) CallBefore(session uint64, deadline time.Time, command []byte) ([]byte, error) {
	input := C.struct_leat_input{kind: C.LEAT_INPUT_COMMAND, session: C.uint64_t(session), deadline_ns: logDeadline(deadline)}
	return h.feed(input, command)
}

// Query acts as [Caller.Query] for the uid user. It returns [ErrDiffers] if the query has changed
// the state.
func (h *Harness[S]) Query(user uint32, request []byte) ([]byte, error) {
	if _, isHandler := any(h.Service()).(QueryHandler); !isHandler {
		return nil, invalid("the service does not implement QueryHandler")
	}
	return h.feed(C.struct_leat_input{kind: C.LEAT_INPUT_QUERY, user: C.uint32_t(user)}, request)
}

// Advance moves the clock, and fires each timer at its deadline.
func (h *Harness[S]) Advance(by time.Duration) error {
	h.Time = h.Time.Add(by)
	_, err := h.feed(C.struct_leat_input{kind: C.LEAT_INPUT_TIMER}, nil)
	return err
}

// OpenSession returns a session, which does not expire by itself.
func (h *Harness[S]) OpenSession(label string, user uint32) (uint64, error) {
	h.sessions++
	input := C.struct_leat_input{kind: C.LEAT_INPUT_SESSION_OPEN, session: C.uint64_t(h.sessions), user: C.uint32_t(user)}
	_, err := h.feed(input, []byte(label))
	return h.sessions, err
}

// CloseSession ends a session.
func (h *Harness[S]) CloseSession(session uint64, expired bool) error {
	input := C.struct_leat_input{kind: C.LEAT_INPUT_SESSION_CLOSE, session: C.uint64_t(session)}
	if expired {
		input.code = C.LEAT_CLOSED_EXPIRED
	}
	_, err := h.feed(input, nil)
	return err
}

// CloseAsOperator acts as `leat service close`.
func (h *Harness[S]) CloseAsOperator(session uint64) error {
	input := C.struct_leat_input{kind: C.LEAT_INPUT_SESSION_CLOSE, session: C.uint64_t(session), code: C.LEAT_CLOSED_BY_OPERATOR}
	_, err := h.feed(input, nil)
	return err
}

// Upgrade acts as `leat service upgrade`.
func (h *Harness[S]) Upgrade(version uint64) error {
	_, err := h.feed(C.struct_leat_input{kind: C.LEAT_INPUT_VERSION, version: C.uint64_t(version)}, nil)
	return err
}

func (h *Harness[S]) feed(input C.struct_leat_input, data []byte) ([]byte, error) {
	if h.machine.raw == nil {
		return nil, closed("harness")
	}
	input.data, input.length, input.time_ns = C.CBytes(data), C.size_t(len(data)), logTime(h.Time)
	defer C.free(input.data)
	if err := errorOf(C.leat_server_feed(h.machine.raw, &input)); err != nil {
		return nil, err
	}
	if input.kind == C.LEAT_INPUT_QUERY {
		return h.settle(answerOf)
	}
	return h.settle(replyOf)
}

func (h *Harness[S]) settle(resultOf func([]byte, Code) ([]byte, error)) (reply []byte, rejection error) {
	for m := &h.machine; ; {
		if err := m.step(0); err != nil {
			return nil, cmp.Or(m.failure, err)
		}
		switch m.input.kind {
		case 0:
			return reply, rejection
		case C.LEAT_INPUT_REPLY:
			reply, rejection = resultOf(m.data(), Code(m.input.code))
		case C.LEAT_INPUT_EVENT:
			h.Events = append(h.Events, Event{copyOf(m.input.key, m.input.key_length), m.data(), uint64(m.input.session)})
		}
	}
}
