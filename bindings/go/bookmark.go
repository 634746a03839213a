// SPDX-License-Identifier: Apache-2.0

package leat

// #include "libleat.h"
import "C"

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"strings"
)

// A bookmark has a struct leat_bookmark for each partition, which begins with the offset (BD18).
const bookmarkBytes = C.sizeof_struct_leat_bookmark

const durableOnly = "only a durable reader without a group has a bookmark"

// FromBookmark begins at what [Reader.Bookmark] has returned, or at the contents of a file of
// "leat tail --bookmark". The reader misses no record, or gives [ErrRolledBack].
func FromBookmark(bookmark []byte) Start {
	return Start{given: true, from: C.LEAT_FROM_OFFSET, resumes: true, bookmark: string(bookmark)}
}

func (s *stream) subject() string {
	if s.topic != nil {
		return "topic " + s.name
	}
	return "log " + s.name
}

func (s *stream) noBookmark() error {
	return invalid("the bytes are not a bookmark of " + s.subject() +
		": give what a reader of it has returned, or the contents of its file of 'leat tail --bookmark'")
}

// parseBookmark leaves the check of each partition's fields to libleat.
func (s *stream) parseBookmark(saved string) (bookmark []byte, err error) {
	bookmark = []byte(saved)
	text := strings.TrimSpace(strings.TrimPrefix(saved, "\ufeff"))
	if title, digits, _ := strings.Cut(text, "\n"); strings.TrimSpace(title) == "leat bookmarks of "+s.subject() {
		bookmark, err = hex.DecodeString(strings.Join(strings.Fields(digits), ""))
	}
	if err != nil || len(bookmark) == 0 || len(bookmark)%bookmarkBytes != 0 {
		return nil, s.noBookmark()
	}
	return bookmark, nil
}

// offsetIn returns 0 for a partition that the bookmark lacks.
func offsetIn(bookmark []byte, partition int) uint64 {
	if partition*bookmarkBytes >= len(bookmark) {
		return 0
	}
	return binary.NativeEndian.Uint64(bookmark[partition*bookmarkBytes:])
}

func setOffset(bookmark []byte, partition int, offset uint64) {
	binary.NativeEndian.PutUint64(bookmark[partition*bookmarkBytes:], offset)
}

// Bookmark returns the place behind all records and errors that the reader has given: 48 bytes for
// each partition. It needs a durable reader without a group. Call it on the goroutine that reads,
// within a loop or after it.
func (f *feed) Bookmark() (bookmark []byte, err error) {
	err = f.locked(func() error {
		if bookmark, err = f.fetched(); err != nil {
			return err
		}
		lowered := map[int]bool{}
		for at := f.at; at < len(f.ahead) && len(lowered)*bookmarkBytes < len(bookmark); {
			head := flatAt(f.ahead[at:])
			if partition := int(head.partition); !lowered[partition] {
				lowered[partition] = true
				setOffset(bookmark, partition, uint64(head.offset))
			}
			at += int(head.bytes)
		}
		return nil
	})
	return bookmark, err
}

// fetched returns the bookmark behind all that libleat has returned. It needs the lock.
func (f *feed) fetched() ([]byte, error) {
	count := C.leat_feed_bookmarks(f.raw, nil, 0)
	bookmark := make([]byte, max(count, 0)*bookmarkBytes)
	if count >= 0 {
		count = C.leat_feed_bookmarks(f.raw, (*C.struct_leat_bookmark)(address(bookmark)), C.size_t(count))
	}
	switch {
	case count == C.LEAT_EINVAL:
		return nil, invalid(durableOnly)
	case count == C.LEAT_EAGAIN:
		return nil, &Error{Code: ErrTimeout, text: "the reader has not found its start yet: read first"}
	case count < 0:
		return nil, errorOf(count)
	}
	return bookmark, nil
}

// rollback finds the partition that has fallen below its offset in f.resumed, and clears that offset.
func (f *feed) rollback() error {
	now, err := f.fetched()
	if err != nil {
		return err
	}
	for partition := range len(f.resumed) / bookmarkBytes {
		if offset := offsetIn(now, partition); offset < offsetIn(f.resumed, partition) {
			setOffset(f.resumed, partition, 0)
			text := fmt.Sprintf("partition %d no longer has what was read: undo its records from offset %d on", partition, offset)
			return &Error{Code: ErrRolledBack, Detail: offset, Partition: uint32(partition), text: text}
		}
	}
	return errorOf(C.LEAT_EROLLBACK)
}
