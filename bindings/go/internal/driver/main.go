// SPDX-License-Identifier: Apache-2.0

// Driver runs the commands of the shared scenarios (bindings/README.md).
package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"leat.local/leat"
)

var (
	client  *leat.Client
	streams = map[string]leat.Stream{}
	readers = map[string]*leat.Reader{}
	members = map[string]*leat.Member{}
	timeout = 30 * time.Second
	ctx     context.Context // of the command
	answer  []byte
)

func say[T any](words ...T) {
	for _, word := range words {
		answer = fmt.Appendf(answer, " %v", word)
	}
}

func stream(kind, name string) leat.Stream {
	if streams[kind+name] == nil && kind == "log" {
		streams[kind+name] = must(client.Log(ctx, name))
	} else if streams[kind+name] == nil {
		streams[kind+name] = must(client.Topic(ctx, name))
	}
	return streams[kind+name]
}

func log(name string) *leat.Log     { return stream("log", name).(*leat.Log) }
func topic(name string) *leat.Topic { return stream("topic", name).(*leat.Topic) }

func commit(w []string) {
	txn := client.Begin()
	if w[0] != "-" {
		txn = members[w[0]].Begin()
	}
	for _, word := range w[1:] {
		if item := strings.Split(word, "/"); item[0] == "expect" {
			txn.Expect(log(item[1]), number(item[2]))
		} else if item[0] == "read" {
			if _, err := readers[item[1]].Next(ctx); !errors.Is(err, leat.ErrRevoked) {
				check(err)
			}
		} else {
			txn.Append(stream(item[0], item[1]), parse(item[2])[0])
		}
	}
	check(txn.Commit(ctx))
}

func read(w []string) {
	left := number(w[1])
	for record, err := range readers[w[0]].All(ctx) {
		if !errors.Is(err, context.DeadlineExceeded) {
			say(show(must(record, err)))
		}
		if left--; left == 0 {
			break
		}
	}
}

func bookmark(w []string) { say(fmt.Sprintf("%x", must(readers[w[0]].Bookmark()))) }

// step takes the bookmark within the loop.
func step(w []string) {
	for record, err := range readers[w[0]].All(ctx) {
		if failure := (*leat.Error)(nil); errors.As(err, &failure) && failure.Code == leat.ErrRolledBack {
			say(fmt.Sprintf("undo/%d/%d", failure.Partition, failure.Detail))
		} else {
			check(err)
			say(fmt.Sprintf("%d/%d", record.Partition(), record.Offset()))
		}
		bookmark(w)
		return
	}
	say("end")
	bookmark(w)
}

func sayUp(isUp bool) { say(map[bool]string{true: "up", false: "down"}[isUp]) }

func why(w []string) {
	if _, err := log(w[0]).End(ctx); errors.Is(err, leat.ErrTimeout) {
		sayUp(!errors.Is(err, leat.ErrNoNode))
	}
}

var commands = map[string]func(w []string){
	"attach": func(w []string) {
		client = must(leat.Attach(ctx, leat.Options{Socket: w[0]}))
		clear(streams)
		say(leat.LibraryVersion())
	},
	"close":        func([]string) { check(client.Shutdown(ctx)) },
	"flush":        func([]string) { check(client.Flush(ctx)) },
	"contact":      func([]string) { sayUp(client.IsInContact()) },
	"node":         func([]string) { sayUp(client.IsNodeUp()) },
	"submit":       func(w []string) { log(w[0]).StartAll(ctx, parse(w[1:]...)) },
	"timeout":      func(w []string) { timeout = time.Duration(number(w[0])) * time.Millisecond },
	"create-log":   func(w []string) { check(client.CreateLog(ctx, w[0], leat.Settings{AcceptsReplicated: true})) },
	"delete-log":   func(w []string) { check(client.DeleteLog(ctx, w[0])) },
	"create-topic": func(w []string) { check(client.CreateTopic(ctx, w[0], uint32(number(w[1])), leat.Settings{})) },
	"delete-topic": func(w []string) { check(client.DeleteTopic(ctx, w[0])) },
	"grow-topic": func(w []string) {
		check(client.GrowTopic(ctx, w[0], uint32(number(w[1]))))
		must(topic(w[0]).Refresh(ctx))
	},
	"logs": func([]string) { say(must(client.Logs(ctx))...) },
	"topics": func([]string) {
		for name, count := range must(client.Topics(ctx)) {
			say(fmt.Sprint(name, ":", count))
		}
	},
	"placement": func(w []string) {
		placement := must(client.Placements(ctx))[w[0]]
		say(placement.Leader)
		say(placement.Replicas...)
	},
	"append": func(w []string) { say(must(log(w[0]).Append(ctx, parse(w[3])[0], options(w[1], w[2])...)).Offset) },
	"batch":  func(w []string) { say(must(log(w[0]).AppendBatch(ctx, parse(w[2:]...), options("", w[1])...)).Offset) },
	"fence":  func(w []string) { check(log(w[0]).Fence(ctx, number(w[1]))) },
	"end":    func(w []string) { say(must(log(w[0]).End(ctx))) },
	"produce": func(w []string) {
		position := must(topic(w[0]).Append(ctx, parse(w[1])[0]))
		say(uint64(position.Partition), position.Offset)
	},
	"open": func(w []string) {
		readers[w[0]] = must(stream(w[1], w[2]).NewReader(ctx, leat.ReadOptions{Start: start(w[3]), Follow: w[4] == "follow"}))
	},
	"join": func(w []string) {
		members[w[0]] = must(topic(w[1]).Join(ctx, w[2], leat.GroupOptions{Lease: time.Duration(number(w[3])) * time.Millisecond}))
		readers[w[0]] = &members[w[0]].Reader
	},
	"partitions":   func(w []string) { say(must(members[w[0]].Partitions())...) },
	"commit-group": func(w []string) { check(members[w[0]].Commit(ctx)) },
	"renew":        func(w []string) { check(members[w[0]].Renew(ctx)) },
	"rewind":       func(w []string) { check(members[w[0]].Rewind()) },
	"close-feed":   func(w []string) { check(readers[w[0]].Close()) },

	"commit": commit, "read": read, "pipeline": pipeline, "chain": chain, "threads": threads, "why": why,
	"bookmark": bookmark, "step": step, "bench-append": benchAppend, "bench-read": benchRead, "bench-latency": benchLatency,
}

func run(words []string) {
	defer func() {
		switch err := recover().(type) {
		case nil:
			fmt.Printf("ok%s\n", answer)
		case *leat.Error:
			fmt.Println("error", err.Code.Name(), "no", err.Detail)
		case *leat.UnknownOutcomeError:
			fmt.Println("error", err.Code.Name(), "unknown 0")
		case *leat.UndeliveredError:
			fmt.Println("error", err.Code.Name(), "unknown", err.Count)
		default:
			panic(err)
		}
	}()
	limited, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	ctx, answer = limited, nil
	commands[words[0]](words[1:])
}

func main() {
	lines := bufio.NewScanner(os.Stdin)
	for lines.Buffer(nil, 1<<30); lines.Scan(); {
		run(strings.Fields(lines.Text()))
	}
	check(lines.Err())
}
