// SPDX-License-Identifier: Apache-2.0

package leat

/*
#include "libleat.h"

// Go may not pass C a struct that points to Go's memory.
static int act(struct leat_server *server, uint32_t kind, char *data, size_t length, char *key,
               size_t key_length, uint64_t id, uint64_t deadline_ns)
{
    return leat_server_act(server, &(struct leat_action){kind, 0, data, length, key, key_length, id, deadline_ns});
}
*/
import "C"

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"runtime/debug"
	"time"
	"unsafe"
)

// A Service is a deterministic state machine. Its methods run on one goroutine. An error or a panic
// stops the process and names the offset: for a bad command, use [Input.Reject] or [Decode]. Embed
// [BaseService] for the methods that you do not need.
type Service interface {
	// Apply handles a call, or a plain record of NAME.in. The service may keep the command.
	Apply(in *Input, command []byte) error
	// Snapshot writes the state. Leat adds the timers and sessions.
	Snapshot(w io.Writer) error
	// Restore reads a snapshot into a new instance.
	Restore(r io.Reader) error

	// Version returns the newest logic that the type has. [Input.Version] is the one in force.
	Version() uint64
	// OnTimer handles a timer that has fired, and no longer exists.
	OnTimer(in *Input, timer uint64) error
	// OnSessionOpen handles a caller that has connected as [Input.Session].
	OnSessionOpen(in *Input, label string) error
	// OnSessionClose gets expired unless the caller closed the session. See [Input.CloseReason].
	OnSessionClose(in *Input, expired bool) error
	// OnVersion is called when an operator has raised [Input.Version].
	OnVersion(in *Input) error
}

// A QueryHandler is a [Service] that can answer queries. See [ServerOptions.Queries].
type QueryHandler interface {
	// Query returns the answer for the uid user. It must not change the state. An error, a panic or
	// runtime.Goexit fails only this query: its caller gets [ErrRejected], with the error's text.
	// Query runs on a goroutine of its own, while that of the other methods waits.
	Query(request []byte, user uint32) ([]byte, error)
}

// BaseService has version 1, and ignores timers, sessions and versions.
type BaseService struct{}

// Version returns 1.
func (BaseService) Version() uint64 { return 1 }

// OnTimer does nothing.
func (BaseService) OnTimer(*Input, uint64) error { return nil }

// OnSessionOpen does nothing.
func (BaseService) OnSessionOpen(*Input, string) error { return nil }

// OnSessionClose does nothing.
func (BaseService) OnSessionClose(*Input, bool) error { return nil }

// OnVersion does nothing.
func (BaseService) OnVersion(*Input) error { return nil }

// An Event is published exactly once. The caller of a Session other than 0 gets it too.
type Event struct {
	Key, Value []byte
	Session    uint64
}

// A CloseReason is why a session has ended. Later releases may add reasons.
type CloseReason string

// The reasons.
const (
	ClosedByCaller   CloseReason = "caller"
	ClosedExpired    CloseReason = "expired"
	ClosedByService  CloseReason = "service"
	ClosedByOperator CloseReason = "operator"
)

func closeReasonOf(code C.int32_t) CloseReason {
	switch code {
	case C.LEAT_CLOSED_BY_CALLER:
		return ClosedByCaller
	case C.LEAT_CLOSED_BY_SERVICE:
		return ClosedByService
	case C.LEAT_CLOSED_BY_OPERATOR:
		return ClosedByOperator
	}
	return ClosedExpired
}

// An Input describes one step of a service, and acts for it until the method returns. An action
// that is too large or not allowed panics.
type Input struct {
	Time     time.Time // the log time, in UTC: the service's only clock
	Deadline time.Time // of the timer that fires
	Offset   uint64
	Version  uint64
	Session  uint64 // 0 for a plain record or a timer
	User     uint32 // the uid, if there is a session
	Key      []byte // of a plain record

	CloseReason CloseReason // in OnSessionClose

	server *C.struct_leat_server
	run    *commandRun
}

// Reply answers a command, at most once. Without it, the caller gets an empty reply.
func (in *Input) Reply(value []byte) { in.output(C.LEAT_ACT_REPLY, value, nil, 0) }

// Reject gives the caller [ErrRejected]. Changes of the state, events and timers are not undone.
func (in *Input) Reject(reason string) { in.output(C.LEAT_ACT_REJECT, []byte(reason), nil, 0) }

// Emit publishes an event.
func (in *Input) Emit(e Event) { in.output(C.LEAT_ACT_EMIT, e.Value, e.Key, e.Session) }

// Schedule sets or moves a timer, and reports whether it existed.
func (in *Input) Schedule(timer uint64, deadline time.Time) bool {
	return in.act(C.LEAT_ACT_SCHEDULE, nil, nil, timer, logTime(deadline))
}

// Cancel cancels a timer, and reports whether it existed.
func (in *Input) Cancel(timer uint64) bool { return in.act(C.LEAT_ACT_CANCEL, nil, nil, timer, 0) }

// CloseSession reports whether the session was open. OnSessionClose follows this input and its reply.
func (in *Input) CloseSession(session uint64) bool {
	return in.act(C.LEAT_ACT_CLOSE, nil, nil, session, 0)
}

func (in *Input) output(kind C.uint32_t, data, key []byte, session uint64) {
	if in.server == nil || !in.run.add(kind, data, key, session) {
		in.act(kind, data, key, session, 0)
	}
}

func (in *Input) act(kind C.uint32_t, data, key []byte, id uint64, deadline C.uint64_t) bool {
	if in.server == nil {
		panic(invalid("an input is valid only until its method returns"))
	}
	rc := C.act(in.server, kind, chars(data), C.size_t(len(data)), chars(key), C.size_t(len(key)), C.uint64_t(id), deadline)
	if rc == C.LEAT_EINVAL {
		panic(invalid("only Apply can reply, and only once"))
	} else if rc == C.LEAT_ETOOBIG {
		panic(&Error{Code: ErrTooBig, text: "an event with its key is larger than 1 MiB less 256 bytes"})
	} else if rc < 0 {
		panic(errorOf(rc))
	}
	return rc == 1
}

func logTime(t time.Time) C.uint64_t { return C.uint64_t(max(t.Sub(time.Unix(0, 0)), 0)) }

func copyOf(data unsafe.Pointer, length C.size_t) []byte {
	if data == nil {
		return nil
	}
	return C.GoBytes(data, C.int(length))
}

// cStrings owns the strings of one call into C. An empty string is NULL.
type cStrings []*C.char

const explanationBytes = 800

func (s *cStrings) add(text string) *C.char {
	if text == "" {
		return nil
	}
	*s = append(*s, C.CString(text))
	return (*s)[len(*s)-1]
}

func (s *cStrings) explanation() *C.char { return s.add(string(make([]byte, explanationBytes))) }

func (s *cStrings) free() {
	for _, text := range *s {
		C.free(unsafe.Pointer(text))
	}
}

// A machine is a native server, and the instances that its inputs go to.
type machine[S Service] struct {
	raw       *C.struct_leat_server
	input     *C.struct_leat_input
	run       commandRun
	unused    []Input // none is used twice, so that one that outlives its method fails
	factory   func() S
	instances [2]S
	failure   error // of the last input
}

func (m *machine[S]) open(socket, name string, flags C.uint32_t, factory func() S) error {
	var texts cStrings
	var raw *C.struct_leat_server
	defer texts.free()
	sample := factory()
	if _, isHandler := any(sample).(QueryHandler); isHandler && flags&C.LEAT_SERVER_TEST != 0 {
		flags |= C.LEAT_SERVER_QUERIES
	} else if !isHandler && flags&C.LEAT_SERVER_QUERIES != 0 {
		return invalid("ServerOptions.Queries needs a service that implements QueryHandler")
	}
	base := C.struct_leat_server_options{size: C.sizeof_struct_leat_server_mixed_options, flags: flags,
		socket: texts.add(socket), name: texts.add(name), version: C.uint64_t(sample.Version()),
		explanation: texts.explanation(), explanation_bytes: explanationBytes}
	run := newCommandRun()
	options := C.struct_leat_server_mixed_options{runs: C.struct_leat_server_run_options{base: base, run: run.raw},
		callers: &run.callers[0]}
	if rc := C.leat_server_open(&options.runs.base, &raw); rc < 0 {
		run.free()
		return &Error{Code: Code(rc), text: C.GoString(base.explanation)}
	}
	*m = machine[S]{raw: raw, input: new(C.struct_leat_input), run: run, factory: factory}
	return nil
}

func (m *machine[S]) close() {
	C.leat_server_close(m.raw)
	m.run.free()
	m.raw = nil
}

func (m *machine[S]) data() []byte { return copyOf(m.input.data, m.input.length) }

// step takes the next input, and gives it to the service if it is the service's.
func (m *machine[S]) step(timeout C.uint64_t) error {
	if rc := C.leat_server_next(m.raw, timeout, m.input); rc < 0 {
		return &Error{Code: Code(rc), text: string(m.data()), cause: m.failure}
	}
	if m.failure = m.dispatch(m.input); m.failure != nil {
		if m.input.kind >= C.LEAT_INPUT_SNAPSHOT {
			log.Print("leat: the snapshot or restore failed: ", m.failure)
		}
		m.fail(m.failure)
	}
	return nil
}

func (m *machine[S]) fail(err error) {
	reason := fmt.Append(nil, err) // fmt survives a panic of the Error method
	C.act(m.raw, C.LEAT_ACT_FAIL, chars(reason), C.size_t(len(reason)), nil, 0, 0, 0)
}

var errGoexit = errors.New("the function has called runtime.Goexit")

// apart runs work on another goroutine, because nothing can stop runtime.Goexit from ending one.
// It waits, and returns an error and that goroutine's stack unless work has returned.
func apart(work func()) (stack []byte, err error) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer func() {
			if cause := recover(); cause != nil {
				err = fmt.Errorf("%v", cause)
			}
			if err != nil {
				stack = debug.Stack()
			}
		}()
		err = errGoexit
		work()
		err = nil
	}()
	<-done
	return stack, err
}

func (m *machine[S]) newInput(raw *C.struct_leat_input, index C.uint32_t) *Input {
	if len(m.unused) == 0 {
		m.unused = make([]Input, 64)
	}
	in := &m.unused[0]
	m.unused = m.unused[1:]
	in.Time, in.Deadline = time.Unix(0, int64(raw.time_ns)).UTC(), time.Unix(0, int64(raw.deadline_ns)).UTC()
	in.Offset, in.Version = uint64(raw.offset)+uint64(index), uint64(raw.version)
	in.Session, in.User, in.Key = uint64(raw.session), uint32(raw.user), copyOf(raw.key, raw.key_length)
	in.server, in.run = m.raw, &m.run
	return in
}

func (m *machine[S]) dispatch(raw *C.struct_leat_input) (err error) {
	in, hasReturned := m.newInput(raw, 0), false
	defer func() {
		in.server = nil
		if cause := recover(); cause != nil {
			err = fmt.Errorf("%v", cause)
			log.Printf("leat: the service panicked: %v\n%s", cause, debug.Stack())
		} else if !hasReturned { // Run will not return, but its deferred close reports the offset
			err, m.failure = errGoexit, errGoexit
			log.Printf("leat: the service failed: %v\n%s", err, debug.Stack())
			m.fail(err)
		}
	}()
	err, hasReturned = m.give(raw, &in), true
	return err
}

// give keeps *current at the Input that the service has now.
func (m *machine[S]) give(raw *C.struct_leat_input, current **Input) error {
	switch in, service := *current, m.instances[raw.instance]; raw.kind {
	case C.LEAT_INPUT_COMMAND:
		for index := C.uint32_t(1); ; index++ {
			if err := service.Apply(in, m.run.begin(index-1, raw.data)); err != nil || index >= m.run.raw.count {
				return err
			}
			in.server = nil
			in = m.newInput(raw, index)
			if caller := &m.run.callers[index]; caller.session != 0 {
				in.Session, in.User = uint64(caller.session), uint32(caller.user)
			}
			*current = in
		}
	case C.LEAT_INPUT_QUERY:
		m.answer(any(service).(QueryHandler), in)
	case C.LEAT_INPUT_TIMER:
		return service.OnTimer(in, uint64(raw.id))
	case C.LEAT_INPUT_SESSION_OPEN:
		return service.OnSessionOpen(in, string(m.data()))
	case C.LEAT_INPUT_SESSION_CLOSE:
		in.CloseReason = closeReasonOf(raw.code)
		return service.OnSessionClose(in, raw.code != C.LEAT_CLOSED_BY_CALLER)
	case C.LEAT_INPUT_VERSION:
		return service.OnVersion(in)
	case C.LEAT_INPUT_SNAPSHOT:
		return m.withFile(func(file *bufio.ReadWriter) error { return service.Snapshot(file.Writer) })
	case C.LEAT_INPUT_RESTORE:
		service = m.factory()
		m.instances[raw.instance] = service
		return m.withFile(func(file *bufio.ReadWriter) error { return service.Restore(file.Reader) })
	}
	return nil
}

// answer uses one goroutine for the whole run of queries, and another after each that has ended it.
func (m *machine[S]) answer(handler QueryHandler, in *Input) {
	fail := func(err error, stack []byte) {
		in.Reject(err.Error())
		logFailure(fmt.Sprintf("a query of uid %d failed", in.User), err, stack)
	}
	for index := C.uint32_t(0); index < m.run.raw.count; index++ {
		stack, err := apart(func() {
			for ; index < m.run.raw.count; index++ {
				if answer, err := handler.Query(m.run.begin(index, m.input.data), in.User); err != nil {
					fail(err, nil)
				} else {
					in.Reply(answer)
				}
			}
		})
		if err != nil {
			fail(err, stack)
		}
	}
}

func (m *machine[S]) withFile(use func(*bufio.ReadWriter) error) error {
	if m.input.code < 0 {
		return nil
	}
	file, err := os.OpenFile(string(m.data()), os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer file.Close()
	buffered := bufio.NewReadWriter(bufio.NewReader(file), bufio.NewWriter(file))
	if err := use(buffered); err != nil {
		return err
	}
	return buffered.Flush()
}
