// SPDX-License-Identifier: Apache-2.0
package leat;

import static java.lang.foreign.ValueLayout.JAVA_LONG;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assertions.fail;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.management.ManagementFactory;
import java.time.Duration;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Memory segments and virtual threads. Needs a node at $LEAT_SOCKET. */
public final class SegmentIT {
    private static final Message SAMPLE = Message.keyed(new byte[] {1}, new byte[] {2, 3});

    private final Client client = Client.attach();
    private final Log log = client.log("default");

    @AfterEach
    public void close() {
        client.close();
    }

    @Test
    public void aBadSegmentAppendsNothing() {
        long end = log.end();
        MemorySegment freed;
        try (Arena arena = Arena.ofConfined()) {
            freed = arena.allocate(8);
        }
        try (Appender appender = log.appender(1, (token, partition, offset, error) -> fail())) {
            assertThrows(IllegalStateException.class, () -> appender.append(0, freed, 0, 8));
            assertThrows(IndexOutOfBoundsException.class, () -> appender.append(0, freed, 0, -1));
        }
        try (Appender appender = log.appender(1, (token, partition, offset, error) -> assertEquals(end, offset))) {
            appender.queue(0, MemorySegment.NULL, 0, 0);
        }
        assertEquals(end + 1, log.end());
    }

    @Test
    @Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
    public void anIdleVirtualFollowerParks() throws Exception {
        ClientIT.followerParks(log, Thread.ofVirtual().factory());
    }

    @Test
    public void anAppenderAndAViewAllocateNothingForARecord() {
        var threads = (com.sun.management.ThreadMXBean) ManagementFactory.getThreadMXBean();
        int count = 100_000;
        long first = log.append(SAMPLE).offset() + 1;
        long[] reported = {first};
        MemorySegment value = MemorySegment.ofArray(new long[1]);
        Appender appender = log.appender(3000, (token, partition, offset, error) ->
            assertTrue(error == null && offset == token && offset == reported[0]++));
        Consumer<RecordView> check = view -> assertEquals(view.offset(), view.buffer().get(JAVA_LONG, view.valueAt()));
        Reader reader = log.follow(Start.offset(first));
        long allocated = 0;
        for (int round = 0; round < 3; round++, first += count) { // the first ones link the method handles
            allocated = -threads.getCurrentThreadAllocatedBytes();
            for (long offset = first; offset < first + count; offset++) {
                value.set(JAVA_LONG, 0, offset);
                if (offset % 500 < 250) {
                    appender.queue(offset, value, 0, 8);
                } else {
                    appender.append(offset, value, 0, 8);
                }
            }
            appender.flush();
            for (int left = count; left > 0;) {
                left -= reader.poll(left, Duration.ZERO, check);
            }
            allocated += threads.getCurrentThreadAllocatedBytes();
        }
        assertEquals(0, appender.poll());
        assertEquals(first, reported[0]);
        assertTrue(allocated < count, allocated + " bytes");
    }
}
