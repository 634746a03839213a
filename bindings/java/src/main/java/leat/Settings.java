// SPDX-License-Identifier: Apache-2.0
package leat;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.time.Duration;

/** The settings of a new log or topic. Zero stands for the default. */
public final class Settings {
    final ByteBuffer resource = ByteBuffer.allocate(Abi.Resource.SIZEOF).order(ByteOrder.nativeOrder());

    /** Begins with the defaults. */
    public Settings() { }

    /** Allows appends at {@link Level#REPLICATED}. */
    public Settings acceptReplicated() {
        return flag(Abi.RESOURCE_REPLICATED);
    }

    /** Sets the number of replicas: 1, 3, 5 or 7. */
    public Settings replicas(int count) {
        return setInt(Abi.Resource.REPLICAS, "replicas", count);
    }

    /** Sets the size of the largest record. */
    public Settings entryBytesMax(int bytes) {
        return setInt(Abi.Resource.ENTRY_BYTES_MAX, "entryBytesMax", bytes);
    }

    /** Sets the size of a segment, which is the unit of trimming. */
    public Settings segmentBytes(long bytes) {
        return setLong(Abi.Resource.SEGMENT_BYTES, Native.unsigned("segmentBytes", bytes));
    }

    /** Sets the memory of each replica. */
    public Settings arenaBytes(long bytes) {
        return setLong(Abi.Resource.ARENA_BYTES, Native.unsigned("arenaBytes", bytes));
    }

    /** Trims the oldest segments that exceed this size. */
    public Settings retentionBytes(long bytes) {
        return setLong(Abi.Resource.RETENTION_BYTES, Native.unsigned("retentionBytes", bytes));
    }

    /** Trims the segments whose records are older than this. */
    public Settings retention(Duration age) {
        return setLong(Abi.Resource.RETENTION_NS, Native.nanoseconds("retention", age));
    }

    /** Makes a topic keep only each key's newest record, except among those that are newer than the lag. */
    public Settings compacted(Duration lag, Duration tombstoneRetention) {
        setLong(Abi.Resource.COMPACT_LAG_NS, Native.nanoseconds("lag", lag));
        setLong(Abi.Resource.TOMBSTONE_NS, Native.nanoseconds("tombstoneRetention", tombstoneRetention));
        return flag(Abi.RESOURCE_COMPACTED);
    }

    /** Turns the fields of libleat's explanation into these methods. */
    static String rename(String explanation) {
        return explanation.replace("`replicas`", "Settings.replicas")
            .replace("`entry_bytes_max`", "Settings.entryBytesMax")
            .replace("`segment_bytes`", "Settings.segmentBytes")
            .replace("`arena_bytes`", "Settings.arenaBytes")
            .replace("`retention_bytes`", "Settings.retentionBytes")
            .replace("`retention_ns`", "Settings.retention")
            .replace("`compact_lag_ns`", "the lag of Settings.compacted");
    }

    private Settings flag(int flag) {
        return setInt(Abi.Resource.FLAGS, "flags", resource.getInt(Abi.Resource.FLAGS) | flag);
    }

    private Settings setInt(int field, String name, int value) {
        resource.putInt(field, (int) Native.unsigned(name, value));
        return this;
    }

    private Settings setLong(int field, long value) {
        resource.putLong(field, value);
        return this;
    }
}
