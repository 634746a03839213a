// SPDX-License-Identifier: Apache-2.0

package leat

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"syscall"
)

// An InvalidCommand is the error with which a decoder gives its own reason for a rejection. The
// text must be deterministic. See [Decode].
type InvalidCommand string

// Error returns the reason.
func (e InvalidCommand) Error() string { return string(e) }

// Decode applies a command in two steps, so that no mistake in the first can stop the service's
// processes. Return its result from [Service.Apply].
//
// decode parses and validates the command for the version in force. It must not use the state. An
// error or a panic there rejects this command alone. Its caller gets the text of an
// [InvalidCommand], and a fixed text otherwise. The error of a system call or a context depends on
// the process, and stops it instead. So does any failure of execute, which gets decode's result.
func Decode[C any](in *Input, command []byte, decode func(command []byte, version uint64) (C, error),
	execute func(*Input, C) error) error {
	decoded, stack, err := tryDecode(command, in.Version, decode)
	if err == nil {
		return execute(in, decoded)
	}
	var reason InvalidCommand
	if dependsOnProcess(err) {
		return err
	} else if !errors.As(err, &reason) {
		logFailure(fmt.Sprintf("the command at offset %d is malformed", in.Offset), err, stack)
		reason = "the command is malformed"
	}
	in.Reject(string(reason))
	return nil
}

func tryDecode[C any](command []byte, version uint64, decode func([]byte, uint64) (C, error)) (
	decoded C, stack []byte, err error) {
	defer func() {
		if cause := recover(); cause != nil {
			if err, _ = cause.(error); err == nil {
				err = fmt.Errorf("%v", cause)
			}
			stack = debug.Stack()
		}
	}()
	decoded, err = decode(command, version)
	return decoded, nil, err
}

// dependsOnProcess reports whether another process might have decoded the command (BD21).
func dependsOnProcess(err error) bool {
	var errno syscall.Errno
	return errors.As(err, &errno) || errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded)
}
