// SPDX-License-Identifier: Apache-2.0

// Bank transfers money. Each account is a log, and its last record is its balance.
//
//	leat log create ann && echo 100 | leat append --log ann && leat log create bob
//	go run ./examples/bank ann bob 30
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"strconv"
	"time"

	"leat.local/leat"
)

// change adds the new balance, on the condition that the account has not changed since it was read.
func change(ctx context.Context, client *leat.Client, txn *leat.Transaction, name string, amount int) (int, error) {
	account, err := client.Log(ctx, name)
	if err != nil {
		return 0, err
	}
	end, err := account.End(ctx)
	if err != nil {
		return 0, err
	}
	balance := 0
	for record, err := range account.Read(ctx, leat.ReadOptions{Start: leat.FromOffset(max(end, 1) - 1)}) {
		if err == nil {
			_, err = fmt.Sscan(string(record.Value()), &balance)
		}
		if err != nil {
			return 0, err
		}
	}
	if balance += amount; balance < 0 {
		return 0, errors.New("insufficient funds")
	}
	txn.Expect(account, end)
	txn.Append(account, leat.Message{Value: fmt.Appendln(nil, balance)})
	return balance, nil
}

func transfer(ctx context.Context, from, to string, amount int) (string, error) {
	client, err := leat.Attach(ctx, leat.Options{})
	if err != nil {
		return "", err
	}
	defer client.Close()
	for {
		txn := client.Begin()
		left, err := change(ctx, client, txn, from, -amount)
		if err != nil {
			return "", err
		}
		right, err := change(ctx, client, txn, to, amount)
		if err != nil {
			return "", err
		}
		if err = txn.Commit(ctx); !errors.Is(err, leat.ErrCondition) && !errors.Is(err, leat.ErrConflict) {
			return fmt.Sprintf("%s %d, %s %d", from, left, to, right), err
		}
		time.Sleep(rand.N(5 * time.Millisecond)) // another transfer came first
	}
}

func main() {
	log.SetFlags(0)
	amount, err := strconv.Atoi(os.Args[len(os.Args)-1])
	if len(os.Args) != 4 || os.Args[1] == os.Args[2] || err != nil || amount <= 0 {
		log.Print("usage: bank FROM TO AMOUNT, with two accounts and an amount above 0")
		os.Exit(2)
	}
	balances, err := transfer(context.Background(), os.Args[1], os.Args[2], amount)
	if errors.Is(err, leat.ErrUnknownOutcome) {
		log.Fatal("bank: the transfer happens wholly or not at all; check the balances: ", err)
	} else if err != nil {
		log.Fatal("bank: nothing was transferred: ", err)
	}
	fmt.Println(balances)
}
