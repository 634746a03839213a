// SPDX-License-Identifier: Apache-2.0

package leat

// #include "libleat.h"
import "C"

import (
	"cmp"
	"context"
	"errors"
	"fmt"
)

// A Code is a value of leat/error.h. Test for one with [errors.Is].
type Code int32

// The codes that programs act on. An unknown outcome matches none of them.
const (
	ErrInvalid    Code = C.LEAT_EINVAL
	ErrTimeout    Code = C.LEAT_EAGAIN // the context ended, and nothing has changed
	ErrClosed     Code = C.LEAT_ECLOSED
	ErrNoNode     Code = C.LEAT_ENONODE // also matches a timeout while the node is down
	ErrTooBig     Code = C.LEAT_ETOOBIG
	ErrNoLog      Code = C.LEAT_ENOLOG
	ErrNoTopic    Code = C.LEAT_ENOTFOUND
	ErrExists     Code = C.LEAT_EEXISTS
	ErrCondition  Code = C.LEAT_ECONDITION // Error.Detail is the log's next offset
	ErrFencedOut  Code = C.LEAT_EFENCEDOUT // Error.Detail is the log's epoch
	ErrConflict   Code = C.LEAT_ECONFLICT  // retry the transaction after a random pause
	ErrTrimmed    Code = C.LEAT_ETRIMMED   // the reader goes on at the oldest record
	ErrRolledBack Code = C.LEAT_EROLLBACK  // the reader goes on before the lost records; see [Error] and [Record.Event]
	ErrRevoked    Code = C.LEAT_EREVOKED   // the member's next read joins again
	ErrStale      Code = C.LEAT_ESTALE     // a deletion may be missed: read the compacted topic again

	ErrRejected     Code = C.LEAT_EREJECTED  // the service has rejected the command or failed at it, or the call was late
	ErrSessionEnded Code = C.LEAT_ENOSESSION // open a new caller
	ErrDiffers      Code = C.LEAT_EDIFFERS   // the same commands gave different output
	ErrNoProcess    Code = C.LEAT_ENOPROCESS // no process of the service answers queries on this node now
)

// Error returns libleat's sentence for the code.
func (c Code) Error() string { return C.GoString(C.leat_error_text(C.int(c))) }

// Name returns the constant's name in C, such as "LEAT_ENOLOG".
func (c Code) Name() string { return C.GoString(C.leat_error_name(C.int(c))) }

// An Error means that the change was not made. With [ErrRolledBack], a reader that was opened at a
// bookmark says that the records of Partition must be undone from the offset Detail on.
type Error struct {
	Code      Code
	Detail    uint64
	Partition uint32
	text      string
	cause     error // the context's
	nodeDown  bool
}

// Error returns the explanation, and says so if the node is down.
func (e *Error) Error() string {
	text := "leat: " + cmp.Or(e.text, e.Code.Error())
	if e.nodeDown {
		text += " (the node is down)"
	}
	return text
}

// Is matches the code, and the error of a context that ended.
func (e *Error) Is(target error) bool {
	return target == e.Code || target == e.cause || e.nodeDown && target == ErrNoNode
}

// ErrUnknownOutcome matches every [UnknownOutcomeError].
var ErrUnknownOutcome = errors.New("leat: the outcome is unknown")

// An UnknownOutcomeError means that the change may have been made, or may still be made.
// Repeating it can duplicate records.
type UnknownOutcomeError struct {
	Code  Code
	text  string
	cause error
}

// Error says that the outcome is unknown, and why.
func (e *UnknownOutcomeError) Error() string {
	return ErrUnknownOutcome.Error() + ": " + cmp.Or(e.text, cmp.Or[error](e.cause, e.Code).Error())
}

// Is matches [ErrUnknownOutcome], and the error of a context that ended.
func (e *UnknownOutcomeError) Is(target error) bool {
	return target == ErrUnknownOutcome || target == e.cause
}

// An UndeliveredError means that a flush or a close found appends that failed unnoticed, or that
// did not end in time. It matches [ErrUnknownOutcome].
type UndeliveredError struct {
	Count int
	Code  Code // of the newest failure
}

// Error says how many appends may not be stored, and why.
func (e *UndeliveredError) Error() string {
	return fmt.Sprintf("leat: %d of the appends may not be stored: %v", e.Count, e.Code)
}

// Is matches [ErrUnknownOutcome].
func (e *UndeliveredError) Is(target error) bool { return target == ErrUnknownOutcome }

func errorOf(rc C.int) error {
	if rc >= 0 {
		return nil
	}
	return &Error{Code: Code(rc)}
}

func outcomeOf(outcome uint32, failure Error) error {
	if failure.Code == ErrTimeout || failure.Code == C.LEAT_EDEADLINE {
		failure.cause = context.DeadlineExceeded
	}
	switch outcome {
	case C.LEAT_END_OK:
		return nil
	case C.LEAT_END_NO:
		return &failure
	}
	return &UnknownOutcomeError{failure.Code, failure.text, failure.cause}
}

// unknownAfter converts the error that ended the wait for a change.
func unknownAfter(err error) error {
	var failure *Error
	if errors.As(err, &failure) && failure.Code == ErrTimeout {
		return &UnknownOutcomeError{Code: C.LEAT_EDEADLINE, cause: failure.cause}
	}
	return &UnknownOutcomeError{Code: ErrClosed}
}

func expired(cause error) error {
	cause = cmp.Or(cause, context.DeadlineExceeded)
	return &Error{Code: ErrTimeout, text: cause.Error(), cause: cause}
}

func invalid(text string) error { return &Error{Code: ErrInvalid, text: text} }
func closed(what string) error  { return &Error{Code: ErrClosed, text: "the " + what + " is closed"} }
