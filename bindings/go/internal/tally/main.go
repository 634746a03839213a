// SPDX-License-Identifier: Apache-2.0

// Tally is the service of the shared scenarios, and their driver (bindings/README.md).
package main

import (
	"bufio"
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"leat.local/leat"
)

type tally struct{ version, total, forgotten, padding uint64 }

var piece = strings.Repeat(" ", 1<<16) // of a snapshot's padding

func factory(version uint64) func() *tally { return func() *tally { return &tally{version: version} } }

func emit(in *leat.Input, key string, value ...any) error {
	in.Emit(leat.Event{Key: []byte(key), Value: fmt.Append(nil, value...)})
	return nil
}

func pick(condition bool, yes, no string) string {
	if condition {
		return yes
	}
	return no
}

func panics(action func()) (count int) {
	defer func() {
		if recover() != nil {
			count = 1
		}
	}()
	action()
	return 0
}

func (t *tally) Apply(in *leat.Input, command []byte) error {
	reply := func(value any) { in.Reply(fmt.Append(nil, value)) }
	switch verb, rest, _ := strings.Cut(string(command), " "); verb {
	case "add":
		t.total += number(rest) * in.Version
		reply(t.total)
		return emit(in, "total", t.total)
	case "echo":
		reply(rest)
	case "emit":
		in.Emit(leat.Event{Value: []byte(rest)})
	case "kick":
		reply(pick(in.CloseSession(number(rest)), "1", "0"))
	case "pad":
		t.padding += number(rest) * uint64(len(piece))
		reply(t.padding)
	case "timer":
		timer, delay, _ := strings.Cut(rest, " ")
		reply(pick(in.Schedule(number(timer), in.Time.Add(duration(delay))), "1", "0"))
	case "cancel":
		reply(pick(in.Cancel(number(rest)), "1", "0"))
	case "tell":
		in.Emit(leat.Event{Key: []byte("told"), Value: []byte(rest), Session: in.Session})
	case "who":
		reply(fmt.Sprint(in.Session, in.User, in.Offset, in.Time.UnixNano(), " ", cmp.Or(string(in.Key), "-")))
	case "zeros":
		reply(strings.Repeat("0", int(number(rest))))
	case "clock":
		reply(time.Now().UnixNano())
	case "forget":
		t.forgotten++
		reply(t.forgotten)
	case "misuse":
		reply("first")
		in.Reject(fmt.Sprint(panics(func() { reply("second") })+
			panics(func() { in.Emit(leat.Event{Value: make([]byte, 1<<20)}) }), " refused"))
	case "crash":
		in.Emit(leat.Event{Key: []byte("crash")})
		return errors.New("on purpose")
	default:
		in.Reject("unknown verb")
	}
	return nil
}

func (t *tally) Query(request []byte, user uint32) ([]byte, error) {
	switch verb, rest, _ := strings.Cut(string(request), " "); verb {
	case "bump":
		t.total++
		fallthrough
	case "total":
		return fmt.Append(nil, t.total), nil
	case "echo":
		return []byte(rest), nil
	case "zeros":
		return []byte(strings.Repeat("0", int(number(rest)))), nil
	case "who":
		return fmt.Append(nil, user), nil
	case "crash":
		panic("on purpose")
	}
	return nil, errors.New("unknown verb")
}

func (t *tally) Version() uint64                                  { return t.version }
func (t *tally) OnVersion(in *leat.Input) error                   { return emit(in, "version", in.Version) }
func (t *tally) OnSessionOpen(in *leat.Input, label string) error { return emit(in, "open", label) }

func (t *tally) OnSessionClose(in *leat.Input, expired bool) error {
	return emit(in, pick(expired, string(in.CloseReason), "closed"), in.Session)
}

func (t *tally) OnTimer(in *leat.Input, timer uint64) error {
	return emit(in, "timer", timer, "@", in.Deadline.UnixNano())
}

func (t *tally) Snapshot(w io.Writer) error {
	_, err := fmt.Fprint(w, t.total)
	for left := t.padding; left > 0 && err == nil; left -= uint64(len(piece)) {
		_, err = io.WriteString(w, piece)
	}
	return err
}

func (t *tally) Restore(r io.Reader) error {
	buffered := bufio.NewReader(r)
	if _, err := fmt.Fscan(buffered, &t.total); err != nil {
		return err
	}
	padding, err := io.Copy(io.Discard, buffered)
	t.padding = uint64(padding)
	return err
}

var (
	ctx        = context.Background()
	answer     []byte
	server     *leat.Server[*tally]
	stop       context.CancelFunc
	ended      = make(chan error)
	role, link atomic.Value
	caller     *leat.Caller
	sessions   *leat.Sessions
	added      = map[uint64]*leat.Session{}
	started    = map[*leat.Session][]*leat.Call{}
	heard      = make(chan string, 1000)
	reader     *leat.EventReader
	unit       *leat.Harness[*tally]
)

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T   { check(err); return value }
func number(word string) uint64          { return must(strconv.ParseUint(word, 10, 64)) }
func duration(word string) time.Duration { return time.Duration(number(word)) * time.Millisecond }
func joined(words []string) []byte       { return []byte(strings.Join(words, " ")) }
func show(event leat.Event) string       { return fmt.Sprintf("%s=%s", event.Key, event.Value) }
func say(word any)                       { answer = fmt.Append(answer, " ", word) }

func serve(w []string) {
	client := must(leat.Attach(ctx, leat.Options{Socket: w[0]}))
	defer client.Close()
	role.Store(leat.Loading)
	link.Store("down")
	server = must(leat.NewServer(client, w[1], factory(number(w[2])), leat.ServerOptions{Queries: true,
		OnRole: func(now leat.Role) { role.Store(now) }, OnConnection: func(isUp bool) { link.Store(pick(isUp, "up", "down")) }}))
	var serving context.Context
	serving, stop = context.WithCancel(ctx)
	go func() { ended <- server.Run(serving) }()
}

func read(w []string) {
	limited, cancel := context.WithTimeout(ctx, duration(w[0]))
	defer cancel()
	check(server.Read(limited, func(t *tally) { say(t.total) }))
}

func route(w []string) (map[string]string, leat.Gateways) {
	given := map[string]string{}
	for _, word := range w[5:] {
		name, value, _ := strings.Cut(word, "=")
		given[name] = cmp.Or(value, name)
	}
	return given, leat.Gateways{Addresses: strings.Split(given["gateways"], ","), User: given["user"],
		Password: leat.Password(given["password"]), CAFile: given["ca"], TLS: given["tls"] != ""}
}

func openSessions(w []string) {
	given, gateways := route(w)
	open := gateways.Sessions
	if given["gateways"] == "" {
		client := must(leat.Attach(ctx, leat.Options{Socket: w[0]}))
		defer client.Close()
		open = client.Sessions
	}
	sessions = must(open(ctx, w[1], leat.SessionsOptions{
		Timeout: duration(w[3]), SessionTimeout: duration(w[4]), MaxInFlight: 256, Events: true,
		DirectReplies: given["direct"] != ""}))
}

func add(w []string) {
	var openings []*leat.Opening
	for _, word := range w {
		label, login, _ := strings.Cut(word, ":")
		user, password, _ := strings.Cut(login, ":")
		options := leat.SessionOptions{Label: label, User: user, Password: leat.Password(password)}
		openings = append(openings, must(sessions.StartOpen(ctx, options)))
	}
	for _, opening := range openings {
		session := must(opening.Wait(ctx))
		added[session.ID] = session
		say(session.ID)
	}
}

// hasEnded asks often, because a Wait with an ended context may give either the reply or the timeout.
func hasEnded(call *leat.Call) bool {
	now, cancel := context.WithCancel(ctx)
	cancel()
	for range 64 {
		if _, err := call.Wait(now); !errors.Is(err, context.Canceled) {
			return true
		}
	}
	return false
}

func on(w []string) {
	switch session := added[number(w[0])]; w[1] {
	case "call":
		say(string(must(session.Call(ctx, joined(w[2:])))))
	case "query":
		say(string(must(session.Query(ctx, joined(w[2:])))))
	case "start":
		for range number(w[2]) {
			call := must(session.Start(ctx, fmt.Append(joined(w[3:]), len(started[session]))))
			started[session] = append(started[session], call)
		}
	case "ended":
		say(len(started[session]) - len(slices.DeleteFunc(slices.Clone(started[session]), hasEnded)))
	case "finish":
		for ; len(started[session]) > 0; started[session] = started[session][1:] {
			say(string(must(started[session][0].Wait(ctx))))
		}
	case "hear":
		for range number(w[2]) {
			say(show(must(session.NextEvent(ctx))))
		}
	default:
		check(session.Close(ctx))
	}
}

func open(w []string) {
	given, gateways := route(w)
	service := gateways.Service
	if given["gateways"] == "" {
		client := must(leat.Attach(ctx, leat.Options{Socket: w[0]}))
		defer client.Close()
		service = client.Service
	}
	caller = must(service(ctx, w[1], leat.CallerOptions{
		DirectReplies: given["direct"] != "", QueriesOnly: given["queries"] != "",
		Label: w[2], Timeout: duration(w[3]), SessionTimeout: duration(w[4]), MaxInFlight: 256,
		OnEvent: func(event leat.Event) { heard <- show(event) }, OnEnd: func(error) { heard <- "ended" },
		OnConnection: func(isUp bool) { heard <- pick(isUp, "up", "down") }}))
	say(caller.Session)
}

func pipeline(w []string) {
	calls := make([]*leat.Call, number(w[0]))
	for i := range calls {
		calls[i] = must(caller.Start(ctx, joined(w[1:])))
	}
	for _, call := range calls {
		say(string(must(call.Wait(ctx))))
	}
}

func queries(w []string) {
	started := make([]*leat.Call, number(w[0]))
	for i := range started {
		started[i] = must(caller.StartQuery(ctx, joined(w[2:])))
	}
	for _, query := range started {
		say(string(must(query.Wait(ctx))))
	}
}

func together(w []string) {
	replies := make(chan []byte)
	for range number(w[0]) {
		go func() { replies <- must(caller.Call(ctx, joined(w[1:]))) }()
	}
	for range number(w[0]) {
		say(string(<-replies))
	}
}

func instant(word string) time.Time { return time.Unix(0, int64(number(word))) }

func before(w []string) {
	if w[1] == "call" {
		say(string(must(caller.CallBefore(ctx, instant(w[0]), joined(w[2:])))))
	} else {
		say(string(must(must(caller.StartBefore(ctx, instant(w[0]), joined(w[2:]))).Wait(ctx))))
	}
}

func describe(e *leat.EventRecord) string {
	key := pick(e.Key == nil, "-", string(e.Key))
	return fmt.Sprintf("%d/%d/%d/%d/%s=%s", e.Offset, e.Time.UnixNano(), e.Session, e.CommandOffset, key, e.Value)
}

func events(w []string) {
	options := leat.EventOptions{Follow: w[3] == "follow"}
	if w[2] == "end" {
		options.Start = leat.FromEnd()
	} else if w[2][0] == '#' {
		options.Start = leat.FromBookmark(must(hex.DecodeString(w[2][1:])))
	} else if w[2] != "first" {
		options.Start = leat.FromOffset(number(w[2]))
	}
	reader = must(must(leat.Attach(ctx, leat.Options{Socket: w[0]})).Events(ctx, w[1], options))
	say(reader.NextOffset())
}

func take(w []string) {
	for range number(w[0]) {
		event, err := reader.Next(ctx)
		if err == io.EOF {
			break
		}
		say(describe(must(event, err)))
	}
	say(reader.NextOffset())
}

func takeInGroup(w []string) {
	client := must(leat.Attach(ctx, leat.Options{Socket: w[0]}))
	defer client.Close()
	member := must(must(client.Topic(ctx, w[1]+".out")).Join(ctx, w[2], leat.GroupOptions{}))
	defer member.Close()
	for left := number(w[3]); left > 0; {
		if event := must(must(member.Next(ctx)).Event()); event != nil {
			say(describe(event))
			left--
		}
	}
	check(member.Commit(ctx))
}

func testClose(w []string) {
	if w[1] == "operator" {
		check(unit.CloseAsOperator(number(w[0])))
	} else {
		check(unit.CloseSession(number(w[0]), w[1] == "expired"))
	}
}

var commands = map[string]func([]string){
	"serve": serve, "read": read, "open": open, "pipeline": pipeline, "together": together, "queries": queries,
	"before": before, "events": events, "take": take, "take-in-group": takeInGroup, "test-close": testClose,
	"sessions": openSessions, "add": add, "on": on, "close-sessions": func([]string) { check(sessions.Close()) },
	"role":         func([]string) { say(role.Load()); say(link.Load()) },
	"bookmark":     func([]string) { say(hex.EncodeToString(must(reader.Bookmark()))) },
	"ended":        func([]string) { check(<-ended) },
	"stop":         func([]string) { stop(); check(<-ended) },
	"call":         func(w []string) { say(string(must(caller.Call(ctx, joined(w))))) },
	"query":        func(w []string) { say(string(must(caller.Query(ctx, joined(w))))) },
	"test-query":   func(w []string) { say(string(must(unit.Query(uint32(number(w[0])), joined(w[1:]))))) },
	"hear":         func([]string) { say(<-heard) },
	"close":        func([]string) { check(caller.Close()) },
	"test-call":    func(w []string) { say(string(must(unit.Call(number(w[0]), joined(w[1:]))))) },
	"test-advance": func(w []string) { check(unit.Advance(duration(w[0]))) },
	"test-open":    func(w []string) { say(must(unit.OpenSession(w[0], uint32(number(w[1]))))) },
	"test-before":  func(w []string) { say(string(must(unit.CallBefore(number(w[1]), instant(w[0]), joined(w[2:]))))) },
	"test-upgrade": func(w []string) { check(unit.Upgrade(number(w[0]))) },
	"test": func(w []string) {
		unit = must(leat.NewHarness(factory(2)))
		unit.Time = instant(w[0])
	},
	"test-events": func([]string) {
		for ; len(unit.Events) > 0; unit.Events = unit.Events[1:] {
			say(show(unit.Events[0]))
		}
	},
}

func run(words []string) {
	defer func() {
		switch err := recover().(type) {
		case nil:
			fmt.Printf("ok%s\n", answer)
		case *leat.Error:
			fmt.Println("error", err.Code.Name(), "no", err.Detail, err)
		case *leat.UnknownOutcomeError:
			fmt.Println("error", err.Code.Name(), "unknown 0", err)
		default:
			panic(err)
		}
	}()
	answer = nil
	commands[words[0]](words[1:])
}

func main() {
	if len(os.Args) == 3 {
		serve([]string{"", os.Args[1], os.Args[2]})
		check(<-ended)
		return
	}
	lines := bufio.NewScanner(os.Stdin)
	for lines.Buffer(nil, 1<<30); lines.Scan(); {
		run(strings.Fields(lines.Text()))
	}
	check(lines.Err())
}
