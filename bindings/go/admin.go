// SPDX-License-Identifier: Apache-2.0

package leat

// #include "libleat.h"
import "C"

import (
	"context"
	"strings"
	"time"
	"unsafe"
)

// Settings describe a new log or topic. A zero field stands for its default.
type Settings struct {
	AcceptsReplicated bool
	Replicas          uint32
	MaxEntryBytes     uint32
	SegmentBytes      uint64
	ArenaBytes        uint64
	RetentionBytes    uint64
	Retention         time.Duration
	// For topics only:
	Compacted          bool
	CompactLag         time.Duration
	TombstoneRetention time.Duration
}

// settingNames turns the fields of libleat's explanations into those of Settings.
var settingNames = strings.NewReplacer("`replicas`", "Settings.Replicas", "`entry_bytes_max`", "Settings.MaxEntryBytes",
	"`segment_bytes`", "Settings.SegmentBytes", "`arena_bytes`", "Settings.ArenaBytes",
	"`retention_bytes`", "Settings.RetentionBytes", "`retention_ns`", "Settings.Retention",
	"`compact_lag_ns`", "Settings.CompactLag")

// A Placement has the node ids of a log.
type Placement struct {
	Leader   uint32 // 0: none
	Replicas []uint32
}

type resource = C.struct_leat_resource

func itemsOf[T any](got answer) (items []*T) {
	for at := 0; at < len(got.items); at += got.itemBytes {
		items = append(items, (*T)(unsafe.Pointer(&got.items[at])))
	}
	return items
}

func (c *Client) admin(ctx context.Context, kind effect, operation uint32, name string, wanted resource) (answer, error) {
	if err := checkName(name); err != nil {
		return answer{}, err
	}
	wanted.size = C.sizeof_struct_leat_resource
	for i := range len(name) {
		wanted.name[i] = C.char(name[i])
	}
	return c.call(ctx, kind, func(timeout C.uint64_t, call **C.struct_leat_call) C.int {
		return C.leat_admin_start(c.raw, operation, &wanted, timeout, call)
	})
}

func (c *Client) change(ctx context.Context, operation uint32, name string, partitions uint32, s Settings) error {
	if min(s.Retention, s.CompactLag, s.TombstoneRetention) < 0 {
		return invalid("a duration in the settings is negative")
	}
	wanted := resource{
		partitions: C.uint32_t(partitions), replicas: C.uint32_t(s.Replicas), entry_bytes_max: C.uint32_t(s.MaxEntryBytes),
		segment_bytes: C.uint64_t(s.SegmentBytes), arena_bytes: C.uint64_t(s.ArenaBytes),
		retention_bytes: C.uint64_t(s.RetentionBytes), retention_ns: C.uint64_t(s.Retention),
		compact_lag_ns: C.uint64_t(s.CompactLag), tombstone_ns: C.uint64_t(s.TombstoneRetention),
	}
	if s.AcceptsReplicated {
		wanted.flags |= C.LEAT_RESOURCE_REPLICATED
	}
	if s.Compacted {
		wanted.flags |= C.LEAT_RESOURCE_COMPACTED
	}
	_, err := c.admin(ctx, changes, operation, name, wanted)
	return err
}

// CreateLog returns when the log takes appends.
func (c *Client) CreateLog(ctx context.Context, name string, settings Settings) error {
	return c.change(ctx, C.LEAT_ADMIN_LOG_CREATE, name, 0, settings)
}

// DeleteLog deletes a log and its records on every node.
func (c *Client) DeleteLog(ctx context.Context, name string) error {
	return c.change(ctx, C.LEAT_ADMIN_LOG_DELETE, name, 0, Settings{})
}

// CreateTopic returns when the topic takes appends.
func (c *Client) CreateTopic(ctx context.Context, name string, partitions uint32, settings Settings) error {
	return c.change(ctx, C.LEAT_ADMIN_TOPIC_CREATE, name, partitions, settings)
}

// GrowTopic raises the number of partitions. See [Topic.Refresh].
func (c *Client) GrowTopic(ctx context.Context, name string, partitions uint32) error {
	return c.change(ctx, C.LEAT_ADMIN_TOPIC_GROW, name, partitions, Settings{})
}

// DeleteTopic deletes a topic and its records on every node.
func (c *Client) DeleteTopic(ctx context.Context, name string) error {
	return c.change(ctx, C.LEAT_ADMIN_TOPIC_DELETE, name, 0, Settings{})
}

// Logs returns all names, also those of partitions and groups.
func (c *Client) Logs(ctx context.Context) (names []string, err error) {
	got, err := c.admin(ctx, looks, C.LEAT_ADMIN_LOG_LIST, "", resource{})
	for _, item := range itemsOf[resource](got) {
		names = append(names, C.GoString(&item.name[0]))
	}
	return names, err
}

// Topics returns the number of partitions of each topic.
func (c *Client) Topics(ctx context.Context) (map[string]uint32, error) {
	got, err := c.admin(ctx, looks, C.LEAT_ADMIN_TOPIC_LIST, "", resource{})
	topics := map[string]uint32{}
	for _, item := range itemsOf[resource](got) {
		topics[C.GoString(&item.name[0])] = uint32(item.partitions)
	}
	return topics, err
}

// Placements returns the nodes of each log.
func (c *Client) Placements(ctx context.Context) (map[string]Placement, error) {
	got, err := c.admin(ctx, looks, C.LEAT_ADMIN_PLACEMENTS, "", resource{})
	placements := map[string]Placement{}
	for _, item := range itemsOf[C.struct_leat_placement](got) {
		replicas := unsafe.Slice((*uint32)(&item.replicas[0]), item.replica_count)
		placements[C.GoString(&item.name[0])] = Placement{uint32(item.leader_node), replicas}
	}
	return placements, err
}
