// SPDX-License-Identifier: Apache-2.0

// Checks a history of integer registers for linearizability with Porcupine. It reads one JSON
// operation per line from stdin, and prints Ok, Illegal or Unknown (the search ran out of time).
// Every register begins at 0.
package main

import (
	"encoding/json"
	"fmt"
	"io"
	"log"
	"math"
	"os"
	"time"

	"github.com/anishathalye/porcupine"
)

type operation struct {
	Key    string
	Kind   string // read, write, add or swap
	Value  int64  // what is written, added or swapped in
	Seen   *int64 // read: the result; add: the sum, if known; swap: the value that it replaces
	Call   int64
	Return *int64 // nil: the outcome is unknown, so it may take effect at any later time, or never
}

func step(state, input, _ interface{}) (bool, interface{}) {
	value, op := state.(int64), input.(operation)
	switch op.Kind {
	case "read":
		return *op.Seen == value, value
	case "write":
		return true, op.Value
	case "add":
		return op.Seen == nil || *op.Seen == value+op.Value, value + op.Value
	case "swap":
		if *op.Seen == value {
			return true, op.Value
		}
		return op.Return == nil, value
	}
	panic("unknown kind " + op.Kind)
}

func main() {
	registers := map[string][]porcupine.Operation{}
	for decoder := json.NewDecoder(os.Stdin); ; {
		var op operation
		if err := decoder.Decode(&op); err == io.EOF {
			break
		} else if err != nil {
			log.Fatal(err)
		}
		end := int64(math.MaxInt64)
		if op.Return != nil {
			end = *op.Return
		}
		registers[op.Key] = append(registers[op.Key], porcupine.Operation{Input: op, Call: op.Call, Return: end})
	}
	model := porcupine.Model{Init: func() interface{} { return int64(0) }, Step: step}
	for key, history := range registers {
		if result := porcupine.CheckOperationsTimeout(model, history, 2*time.Minute); result != porcupine.Ok {
			fmt.Println(result, key)
			return
		}
	}
	fmt.Println(porcupine.Ok)
}
