// SPDX-License-Identifier: Apache-2.0

// Command locker uses redsync over go-redis. See ../../README.md.
package main

import (
	"fmt"
	"log"
	"os"
	"time"

	"github.com/go-redsync/redsync/v4"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
	"github.com/redis/go-redis/v9"
)

func must(_ interface{}, err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	journal, err := os.OpenFile(os.Args[1], os.O_WRONLY|os.O_APPEND, 0)
	must(journal, err)
	lease, err := time.ParseDuration(os.Args[3] + "ms")
	must(lease, err)
	options := redis.FailoverOptions{MasterName: "mymaster"}
	for _, port := range os.Args[4:] {
		options.SentinelAddrs = append(options.SentinelAddrs, "127.0.0.1:"+port)
	}
	locks := redsync.New(goredis.NewPool(redis.NewFailoverClient(&options)))
	for ; ; time.Sleep(20 * time.Millisecond) {
		mutex := locks.NewMutex("shared", redsync.WithExpiry(lease), redsync.WithRetryDelay(10*time.Millisecond))
		if mutex.Lock() != nil {
			continue
		}
		must(fmt.Fprintf(journal, "+%s\n", os.Args[2]))
		time.Sleep(5 * time.Millisecond)
		must(fmt.Fprintf(journal, "-%s\n", os.Args[2]))
		if _, err := mutex.Unlock(); err != nil {
			log.Print(err)
		}
	}
}
