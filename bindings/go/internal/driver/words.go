// SPDX-License-Identifier: Apache-2.0

package main

import (
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"
	"time"

	"leat.local/leat"
)

// check ends the command with its error.
func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func number(word string) uint64 { return must(strconv.ParseUint(word, 10, 64)) }

func unhex(word string) []byte {
	if word == "-" {
		return nil
	}
	return must(hex.DecodeString(word))
}

func parse(words ...string) (messages []leat.Message) {
	for _, word := range words {
		fields := strings.Split(word, ":")
		message := leat.Message{Value: unhex(fields[0]), Key: unhex(fields[1])}
		if fields[2] != "-" {
			message.Created = time.Unix(0, must(strconv.ParseInt(fields[2], 10, 64)))
		}
		for _, pair := range strings.Split(fields[3], ",") {
			if name, value, ok := strings.Cut(pair, "="); ok {
				message.Headers = append(message.Headers, leat.Header{Name: string(unhex(name)), Value: unhex(value)})
			}
		}
		messages = append(messages, message)
	}
	return messages
}

func show(record leat.Record) string {
	message, fields, headers, txn := record.Message(), []string{"-", "-", "-"}, []string{}, 0
	for i, field := range [][]byte{message.Value, message.Key} {
		if field != nil {
			fields[i] = hex.EncodeToString(field)
		}
	}
	if !message.Created.IsZero() {
		fields[2] = fmt.Sprint(message.Created.UnixNano())
	}
	for _, header := range message.Headers {
		headers = append(headers, fmt.Sprintf("%x=%x", header.Name, header.Value))
	}
	if record.InTransaction() {
		txn = 1
	}
	return fmt.Sprintf("%d/%d/%d/%s:%s", record.Partition(), record.Offset(), txn, strings.Join(fields, ":"), strings.Join(headers, ","))
}

func options(level, at string) (all []leat.AppendOption) {
	if level == "replicated" {
		all = append(all, leat.Replicated())
	}
	if at != "-" {
		all = append(all, leat.At(number(at)))
	}
	return all
}

func start(word string) leat.Start {
	switch {
	case word == "first":
		return leat.Start{}
	case word == "end":
		return leat.FromEnd()
	case word[0] == '#':
		return leat.FromBookmark(unhex(word[1:]))
	case word[0] == '@':
		return leat.FromTime(time.Unix(0, int64(number(word[1:]))))
	}
	return leat.FromOffset(number(word))
}
