// SPDX-License-Identifier: Apache-2.0

// Command counter uses go-redis with its default settings. See ../../README.md.
package main

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/redis/go-redis/v9"
)

func main() {
	options := redis.FailoverOptions{MasterName: "mymaster"}
	for _, port := range os.Args[1:] {
		options.SentinelAddrs = append(options.SentinelAddrs, "127.0.0.1:"+port)
	}
	client := redis.NewFailoverClient(&options)
	for ; ; time.Sleep(10 * time.Millisecond) {
		if count, err := client.Incr(context.Background(), "count").Result(); err == nil {
			fmt.Println(count)
		}
	}
}
