// SPDX-License-Identifier: Apache-2.0

package main

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"leat.local/leat"
)

func pipeline(w []string) { await(log(w[0]).StartAll(ctx, parse(w[2:]...), options(w[1], "-")...)) }

func chain(w []string) {
	first := log(w[0]).StartAll(ctx, parse(w[2:4]...), leat.At(number(w[1])))
	await(append(first, log(w[0]).StartAll(ctx, parse(w[4:]...), leat.Chained(number(w[1])+2))...))
}

func await(all []leat.Pending) {
	for _, pending := range all {
		switch position, err := pending.Wait(ctx); {
		case errors.Is(err, leat.ErrUnknownOutcome):
			say("unknown")
		case err != nil:
			say("no")
		case position.Offset == leat.UnknownOffset:
			say("?")
		default:
			say(position.Offset)
		}
	}
}

func threads(w []string) {
	shared, ends := log(w[0]), make(chan error)
	for thread := range number(w[1]) {
		go func() {
			var err error
			for i := uint64(0); i < number(w[2]) && err == nil; i++ {
				_, err = shared.Append(ctx, leat.Message{Value: fmt.Appendf(nil, "%d-%d", thread, i)})
			}
			ends <- err
		}()
	}
	for range number(w[1]) {
		check(<-ends)
	}
}

func benchAppend(w []string) {
	const chunk = 128
	target, messages := log(w[0]), slices.Repeat([]leat.Message{{Value: make([]byte, number(w[2]))}}, chunk)
	window, began := make([][]leat.Pending, number(w[3])/chunk), time.Now()
	for i, left := 0, int(number(w[1])); left > -chunk*len(window); i, left = (i+1)%len(window), left-chunk {
		for _, pending := range window[i] {
			must(pending.Wait(ctx))
		}
		window[i] = target.StartAll(ctx, messages[:min(max(left, 0), chunk)])
	}
	say(time.Since(began).Nanoseconds())
}

func benchRead(w []string) {
	source, left, total, began := log(w[0]), number(w[2]), 0, time.Now()
	for record, err := range source.Read(ctx, leat.ReadOptions{Start: start(w[1]), Follow: true, ReuseMemory: true}) {
		check(err)
		total += len(record.Value())
		if left--; left == 0 {
			break
		}
	}
	say(time.Since(began).Nanoseconds(), int64(total))
}

func benchLatency(w []string) {
	target, message, times := log(w[0]), leat.Message{Value: make([]byte, 64)}, make([]time.Duration, number(w[1]))
	for i := range times {
		began := time.Now()
		must(target.Append(ctx, message, leat.Replicated()))
		times[i] = time.Since(began)
	}
	slices.Sort(times)
	say(times[len(times)/2].Nanoseconds())
}
