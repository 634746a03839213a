// SPDX-License-Identifier: Apache-2.0

// What the shared scenarios cannot ask. The tests need a node at $LEAT_SOCKET. TestServed*
// also need the service "echo" there.

package leat

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"log/slog"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

var ctx, x = context.Background(), Message{Value: []byte("x")}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func failure[T any](_ T, err error) error { return err }

func expect(t *testing.T, got, wanted error) {
	t.Helper()
	if !errors.Is(got, wanted) {
		t.Errorf("got %v, expected %v", got, wanted)
	}
}

func open(t *testing.T) (*Client, *Log) {
	client := must(Attach(ctx, Options{MaxInFlight: 16}))
	t.Cleanup(func() { client.Close() })
	return client, must(client.Log(ctx, "default"))
}

func TestMisuseAppendsNothing(t *testing.T) {
	client, log := open(t)
	_, foreign := open(t)
	end := must(log.End(ctx))
	expect(t, failure(log.AppendBatch(ctx, nil)), ErrInvalid)
	expect(t, failure(log.AppendBatch(ctx, []Message{x, {Created: time.Unix(1<<40, 0)}})), ErrInvalid)
	expect(t, failure(client.Log(ctx, "default\x00x")), ErrInvalid)
	expect(t, failure(new(Client).Logs(ctx)), ErrClosed)
	cancelled, cancel := context.WithCancel(ctx)
	cancel()
	expect(t, failure(log.Append(cancelled, x)), ErrTimeout)
	txn := client.Begin()
	txn.Append(log, x)
	txn.Append(foreign, x)
	expect(t, txn.Commit(ctx), ErrInvalid)
	expect(t, txn.Commit(ctx), ErrClosed)
	for _, pending := range log.StartAll(ctx, []Message{x, x}, At(end)) {
		expect(t, failure(pending.Wait(ctx)), nil)
	}
}

func TestAClosedTopicGivesErrors(t *testing.T) {
	client, _ := open(t)
	expect(t, client.CreateTopic(ctx, "misused", 1, Settings{}), nil)
	topic := must(client.Topic(ctx, "misused"))
	expect(t, failure(topic.Append(ctx, x, At(0))), ErrInvalid)
	copied := *topic
	topic.Close()
	copied.Close()
	expect(t, failure(copied.Append(ctx, x)), ErrClosed)
	expect(t, failure(copied.Refresh(ctx)), ErrClosed)
}

func TestACancelledWaitHasAnUnknownOutcome(t *testing.T) {
	client, log := open(t)
	cancelled, cancel := context.WithCancel(ctx)
	cancel()
	sleeper := make(chan struct{}) // nobody takes the result meanwhile
	_ = client.locked(func() error { client.sleeper = sleeper; return nil })
	pending := log.Start(ctx, x)
	_, err := pending.Wait(cancelled)
	_ = client.locked(func() error { client.sleeper = nil; close(sleeper); return nil })
	expect(t, err, ErrUnknownOutcome)
	expect(t, err, context.Canceled)
	if errors.Is(err, ErrTimeout) {
		t.Error("an unknown outcome matches a refusal")
	}
	expect(t, failure(pending.Wait(ctx)), nil)
}

func TestAnotherGoroutineEndsAWaitButCannotRead(t *testing.T) {
	client, log := open(t)
	for way, wanted := range []error{context.Canceled, ErrClosed, ErrClosed} {
		limited, cancel := context.WithCancel(ctx)
		defer cancel()
		reader, ended := must(log.NewReader(ctx, ReadOptions{Start: FromEnd(), Follow: true})), make(chan error)
		go func() { ended <- failure(reader.Next(limited)) }()
		for client.users.Load() == 0 {
			time.Sleep(time.Millisecond)
		}
		expect(t, failure(reader.Next(ctx)), ErrInvalid)
		[]func(){cancel, func() { reader.Close() }, func() { client.Close() }}[way]()
		expect(t, <-ended, wanted)
	}
}

func TestRecordsOfManyGoroutinesOutliveTheirClient(t *testing.T) {
	client, log := open(t)
	first, offsets, records := must(log.End(ctx)), make([]uint64, 200), []Record{}
	var group sync.WaitGroup
	for i := range offsets {
		group.Add(1)
		go func() {
			defer group.Done()
			offsets[i] = must(log.Append(ctx, Message{Value: fmt.Appendf(nil, "%1000d", i)})).Offset
		}()
	}
	group.Wait()
	reader := must(log.NewReader(ctx, ReadOptions{Start: FromOffset(first)}))
	for range offsets {
		records = append(records, must(reader.Next(ctx)))
	}
	expect(t, failure(reader.Next(ctx)), io.EOF)
	client.Close()
	for i, offset := range offsets {
		if string(records[offset-first].Value()) != fmt.Sprintf("%1000d", i) {
			t.Fatalf("offset %d does not have record %d", offset, i)
		}
	}
}

func TestNothingWaitsForALongLinger(t *testing.T) {
	client := must(Attach(ctx, Options{Timeout: time.Hour, Linger: time.Hour}))
	log, keyed := must(client.Log(ctx, "default")), Message{Key: []byte("k")}
	must(log.Append(ctx, keyed))
	log.Start(ctx, keyed)
	expect(t, client.Close(), nil)
}

func TestAFlushFailsUntilTheResultIsTaken(t *testing.T) {
	client, log := open(t)
	pending := log.Start(ctx, Message{Value: make([]byte, 2<<20)})
	expect(t, client.Flush(ctx), ErrUnknownOutcome)
	expect(t, client.Flush(ctx), ErrUnknownOutcome)
	expect(t, failure(pending.Wait(ctx)), ErrTooBig)
	expect(t, client.Flush(ctx), nil)
}

func TestMessagesNameTheSettings(t *testing.T) {
	client, _ := open(t)
	if err := client.CreateLog(ctx, "wrong", Settings{SegmentBytes: 5}); !strings.Contains(err.Error(), "Settings.SegmentBytes") {
		t.Error(err)
	}
}

func TestACancellationEndsAnAttach(t *testing.T) {
	limited, cancel := context.WithCancel(ctx)
	time.AfterFunc(10*time.Millisecond, cancel)
	expect(t, failure(Attach(limited, Options{Socket: t.TempDir() + "/none", Timeout: time.Hour})), context.Canceled)
}

// keeper's bytes share their allocation with a pointer, which cgo must not inspect.
type keeper struct {
	BaseService
	last [4]byte
	self *keeper
}

func (k *keeper) Apply(in *Input, command []byte) error {
	k.last, k.self = [4]byte(command), k
	in.Emit(Event{Key: k.last[:], Value: k.last[:]})
	in.Reply(k.last[:])
	return nil
}
func (k *keeper) Snapshot(io.Writer) error { return nil }
func (k *keeper) Restore(io.Reader) error  { return nil }

func TestReplyFromAStructWithPointers(t *testing.T) {
	harness := must(NewHarness(func() *keeper { return &keeper{} }))
	if reply := must(harness.Call(must(harness.OpenSession("", 0)), []byte("four"))); string(reply) != "four" {
		t.Errorf("got %q", reply)
	}
}

// quitter ends each command and query in the way that it names.
type quitter struct{ keeper }

type faultyError struct{ text string }

func (e *faultyError) Error() string { return e.text }

func (*quitter) Query(request []byte, _ uint32) ([]byte, error) {
	switch string(request) {
	case "Goexit":
		runtime.Goexit()
	case "panic":
		panic("panic")
	case "nil":
		return nil, (*faultyError)(nil)
	}
	return request, nil
}
func (q *quitter) Apply(_ *Input, command []byte) error { return failure(q.Query(command, 0)) }

func TestNoQueryEndsTheServer(t *testing.T) {
	harness := must(NewHarness(func() *quitter { return &quitter{} }))
	defer harness.Close()
	for _, way := range []string{"Goexit", "panic", "nil"} {
		if err := failure(harness.Query(0, []byte(way))); !errors.Is(err, ErrRejected) || !strings.Contains(err.Error(), way) {
			t.Error(way, err)
		}
		must(harness.Query(0, []byte("fine")))
	}
}

func captureLog(t *testing.T) *strings.Builder {
	var logged strings.Builder
	before := log.Writer()
	log.SetOutput(&logged)
	t.Cleanup(func() { log.SetOutput(before) })
	failures.minuteEnd = time.Time{}
	return &logged
}

func TestFailedQueriesAreLoggedAtALimitedRate(t *testing.T) {
	harness := must(NewHarness(func() *quitter { return &quitter{} }))
	defer harness.Close()
	logged := captureLog(t)
	for range 12 {
		expect(t, failure(harness.Query(7, []byte("panic"))), ErrRejected)
	}
	if text := logged.String(); strings.Count(text, "uid 7 failed") != 10 || !strings.Contains(text, "(*quitter).Query") {
		t.Error(text)
	}
}

type divider struct{ keeper }

func decodeDivisor(command []byte, version uint64) (byte, error) {
	switch command[0] {
	case 'i':
		return 0, fmt.Errorf("unseen: %w", InvalidCommand(fmt.Sprint("not in version ", version)))
	case 'e':
		return 0, fmt.Errorf("at %p", new(int))
	case 'm':
		return 0, fmt.Errorf("mapping: %w", syscall.ENOMEM)
	case 'c':
		panic(context.Canceled)
	}
	return command[0], nil
}

func (*divider) Apply(in *Input, command []byte) error {
	return Decode(in, command, decodeDivisor, func(in *Input, divisor byte) error {
		in.Reply([]byte{6 / divisor})
		return nil
	})
}

func TestADecodersFailureRejectsOneCommandUnlessItDependsOnTheProcess(t *testing.T) {
	logged := captureLog(t)
	const malformed = "the command is malformed"
	for command, reason := range map[string]string{"": malformed, "e": malformed, "i": "not in version 1",
		"m": "", "c": "", "\x00": ""} {
		harness := must(NewHarness(func() *divider { return &divider{} }))
		err := failure(harness.Call(0, []byte(command)))
		next, _ := harness.Call(0, []byte{2})
		goesOn := reason != ""
		if errors.Is(err, ErrRejected) != goesOn || (string(next) == "\x03") != goesOn || !strings.Contains(err.Error(), reason) {
			t.Errorf("%q: %v, and then %q", command, err, next)
		}
		harness.Close()
	}
	if !strings.Contains(logged.String(), "leat.decodeDivisor") {
		t.Error(logged.String())
	}
}

func TestServedReadFailsAlone(t *testing.T) {
	client, _ := open(t)
	server := must(NewServer(client, "echo", func() *quitter { return &quitter{} }, ServerOptions{}))
	serving, stop := context.WithTimeout(ctx, 2*time.Minute)
	ended := make(chan error)
	go func() {
		err := errors.New("Run has not returned")
		defer func() { ended <- err }()
		err = server.Run(serving)
	}()
	for way, want := range map[string]error{"Goexit": ErrRejected, "panic": ErrRejected, "fine": nil} {
		expect(t, server.Read(serving, func(q *quitter) { _, _ = q.Query([]byte(way), 0) }), want)
	}
	stop()
	expect(t, <-ended, nil)
}

func TestEveryFailedCommandIsReported(t *testing.T) {
	for _, way := range []string{"Goexit", "panic", "nil"} {
		harness := must(NewHarness(func() *quitter { return &quitter{} }))
		var call sync.WaitGroup
		call.Add(1)
		go func() {
			defer call.Done()
			_, _ = harness.Call(0, []byte(way))
		}()
		call.Wait()
		if err := harness.machine.step(0); err == nil || !strings.Contains(err.Error(), "offset 0") {
			t.Error(way, err)
		}
		harness.Close()
	}
}

func TestAPasswordIsNotPrinted(t *testing.T) {
	var logged strings.Builder
	gateways := Gateways{User: "ann", Password: "secret"}
	slog.New(slog.NewJSONHandler(&logged, nil)).Info("", "gateways", gateways, "password", gateways.Password)
	text := fmt.Sprintf("%v %+v %#v %s %s", gateways, &gateways, gateways, gateways.Password, logged.String())
	if !strings.Contains(text, "ann") || strings.Contains(text, "secret") {
		t.Error(text)
	}
}
