// SPDX-License-Identifier: Apache-2.0

package leat

// #include "libleat.h"
import "C"

import (
	"encoding/binary"
	"math"
	"slices"
	"time"
	"unsafe"
)

// A Message is a record to append. A nil slice differs from an empty one.
type Message struct {
	Value   []byte // nil: a tombstone
	Key     []byte // nil: none
	Headers []Header
	Created time.Time // the producer's time, between the years 1678 and 2262; zero: none
}

// A Header is a named value. Names may repeat.
type Header struct {
	Name  string
	Value []byte
}

type flat = C.struct_leat_flat

const flatBytes = C.sizeof_struct_leat_flat

func flatAt(buffer []byte) *flat { return (*flat)(unsafe.Pointer((*[flatBytes]byte)(buffer))) }

// address is for buffers that this package has allocated.
func address(buffer []byte) unsafe.Pointer { return unsafe.Pointer(unsafe.SliceData(buffer)) }

// chars is for a program's bytes, which may be part of a struct. Behind an unsafe.Pointer, cgo would check
// that whole struct, and panic if it holds a pointer.
func chars(bytes []byte) *C.char { return (*C.char)(address(bytes)) }

// encode adds a flat record (leat/bulk.h) to buffer.
func (m *Message) encode(buffer []byte, log, flags C.uint32_t, offset uint64) ([]byte, error) {
	at, size, created := len(buffer), flatBytes+len(m.Value)+len(m.Key), int64(0)
	for _, header := range m.Headers {
		size += 8 + len(header.Name) + len(header.Value)
	}
	if size = (size + 7) &^ 7; size > math.MaxInt32 {
		return buffer, errorOf(C.LEAT_ETOOBIG)
	}
	if m.Value == nil {
		flags |= C.LEAT_FLAT_NULL
	}
	if !m.Created.IsZero() {
		flags |= C.LEAT_FLAT_TIMED
		if created = m.Created.UnixNano(); !time.Unix(0, created).Equal(m.Created) {
			return buffer, invalid("Created is not between the years 1678 and 2262")
		}
	}
	buffer = append(slices.Grow(buffer, size)[:at+flatBytes], m.Value...)
	if m.Key != nil {
		flags |= C.LEAT_FLAT_KEY
		buffer = append(buffer, m.Key...)
	}
	for _, header := range m.Headers {
		buffer = binary.NativeEndian.AppendUint32(buffer, uint32(len(header.Name)))
		buffer = binary.NativeEndian.AppendUint32(buffer, uint32(len(header.Value)))
		buffer = append(append(buffer, header.Name...), header.Value...)
	}
	head := flatAt(buffer[at:])
	*head = flat{}
	head.size, head.bytes, head.flags, head.log = flatBytes, C.uint32_t(size), flags, log
	head.value_length, head.key_length = C.uint32_t(len(m.Value)), C.uint32_t(len(m.Key))
	head.header_count, head.offset, head.create_time_ns = C.uint32_t(len(m.Headers)), C.uint64_t(offset), C.int64_t(created)
	return buffer[:at+size], nil
}

// A Record was read from a log. It shares its memory with the records that were read with it.
type Record struct{ data []byte }

// Offset returns the record's offset in its log or partition.
func (r Record) Offset() uint64 { return uint64(flatAt(r.data).offset) }

// Partition returns 0 for a record of a log.
func (r Record) Partition() uint32 { return uint32(flatAt(r.data).partition) }

// Time returns the log time.
func (r Record) Time() time.Time { return time.Unix(0, int64(flatAt(r.data).time_ns)) }

// InTransaction reports whether a transaction appended the record.
func (r Record) InTransaction() bool { return flatAt(r.data).flags&C.LEAT_FLAT_TXN != 0 }

// Value returns nil for a tombstone.
func (r Record) Value() []byte {
	head := flatAt(r.data)
	if head.flags&C.LEAT_FLAT_NULL != 0 {
		return nil
	}
	end := head.size + head.value_length
	return r.data[head.size:end:end]
}

// Key returns nil if the record has none.
func (r Record) Key() []byte {
	head := flatAt(r.data)
	if head.flags&C.LEAT_FLAT_KEY == 0 {
		return nil
	}
	return slices.Clip(r.data[head.size+head.value_length:][:head.key_length])
}

// Headers returns the headers in their order.
func (r Record) Headers() (headers []Header) {
	head := flatAt(r.data)
	rest := r.data[head.size+head.value_length+head.key_length:]
	for range head.header_count {
		var name, value []byte
		name, value, rest = splitHeader(rest)
		headers = append(headers, Header{string(name), value})
	}
	return headers
}

func splitHeader(data []byte) (name, value, rest []byte) {
	valueAt := 8 + binary.NativeEndian.Uint32(data)
	end := valueAt + binary.NativeEndian.Uint32(data[4:])
	return data[8:valueAt], data[valueAt:end:end], data[end:]
}

// Message returns all that the producer gave.
func (r Record) Message() Message {
	message := Message{Value: r.Value(), Key: r.Key(), Headers: r.Headers()}
	if head := flatAt(r.data); head.flags&C.LEAT_FLAT_TIMED != 0 {
		message.Created = time.Unix(0, int64(head.create_time_ns))
	}
	return message
}
