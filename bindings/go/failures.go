// SPDX-License-Identifier: Apache-2.0

package leat

import (
	"fmt"
	"log"
	"sync"
	"time"
)

const failuresPerMinute = 10

var failures struct {
	sync.Mutex
	minuteEnd time.Time
	count     int
}

// logFailure logs what fails only one query or command. Callers can cause any number of those
// (BD22). Only a panic has a stack.
func logFailure(what string, err error, stack []byte) {
	failures.Lock()
	if now := time.Now(); !now.Before(failures.minuteEnd) {
		failures.minuteEnd, failures.count = now.Add(time.Minute), 0
	}
	failures.count++
	count := failures.count
	failures.Unlock()
	if count == failuresPerMinute {
		what += " (no more are logged in this minute)"
	}
	if count <= failuresPerMinute {
		log.Printf("leat: %s: %.500q\n%s", what, fmt.Sprint(err), stack)
	}
}
