// SPDX-License-Identifier: Apache-2.0

package leat

// #include "libleat.h"
import "C"

import "unsafe"

// A commandRun is the commands that one input stands for, and the actions that wait for the next
// call into C (leat/server.h).
type commandRun struct {
	raw      *C.struct_leat_server_run // C's memory, because the server keeps the pointer
	callers  *runCallers               // likewise
	hasReply bool
}

type runCallers [C.LEAT_RUN_COMMANDS]C.struct_leat_run_caller

func newCommandRun() commandRun {
	run := commandRun{raw: (*C.struct_leat_server_run)(C.malloc(C.sizeof_struct_leat_server_run)),
		callers: (*runCallers)(C.malloc(C.LEAT_RUN_COMMANDS * C.sizeof_struct_leat_run_caller))}
	*run.callers = runCallers{}
	return run
}

func (r *commandRun) free() {
	C.free(unsafe.Pointer(r.raw))
	C.free(unsafe.Pointer(r.callers))
	*r = commandRun{}
}

// begin returns a copy of a command. data is the input's.
func (r *commandRun) begin(index C.uint32_t, data unsafe.Pointer) []byte {
	r.raw.index, r.hasReply = index, false
	command := r.raw.commands[index]
	return copyOf(unsafe.Add(data, command.at), C.size_t(command.length))
}

// add returns false if C must take the action now (BD15).
func (r *commandRun) add(kind C.uint32_t, data, key []byte, id uint64) bool {
	const headBytes = C.sizeof_struct_leat_run_action
	isRepeated := r.hasReply && kind != C.LEAT_ACT_EMIT
	r.hasReply = r.hasReply || kind != C.LEAT_ACT_EMIT
	room := (*[C.LEAT_RUN_ACTION_BYTES]byte)(unsafe.Pointer(&r.raw.actions))[r.raw.action_bytes:]
	extent := (headBytes + len(key) + len(data) + 7) &^ 7
	if r.raw.count == 0 || isRepeated || extent > len(room) {
		return false
	}
	head := (*C.struct_leat_run_action)(unsafe.Pointer(&room[0]))
	*head = C.struct_leat_run_action{index: r.raw.index, kind: kind, length: C.uint32_t(len(data)),
		key_length: C.LEAT_RUN_NO_KEY, id: C.uint64_t(id)}
	if key != nil {
		head.key_length = C.uint32_t(copy(room[headBytes:], key))
	}
	copy(room[headBytes+len(key):], data)
	r.raw.action_bytes += C.uint32_t(extent)
	return true
}
