// SPDX-License-Identifier: Apache-2.0
package leat;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.lang.management.ManagementFactory;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

/** The paths over a ByteBuffer, which allocate nothing. Needs a node at $LEAT_SOCKET. */
public final class BufferIT {
    private static final com.sun.management.ThreadMXBean THREADS =
        (com.sun.management.ThreadMXBean) ManagementFactory.getThreadMXBean();

    static long allocated() {
        return THREADS.getCurrentThreadAllocatedBytes();
    }

    @Test
    public void anAppenderAndAViewAllocateNothingForARecord() {
        int count = 30_000;
        try (Client client = Client.attach()) {
            Log log = client.log("default");
            long next = log.append(Message.keyed(new byte[] {7}, new byte[3])).offset() + 1;
            Reader reader = log.follow(Start.offset(next - 1));
            reader.poll(1, Duration.ofMinutes(1), view -> assertEquals(ByteBuffer.wrap(new byte[] {7}), view.key()));
            Appender appender = log.appender(3000, (token, partition, offset, error) -> assertEquals(token, offset));
            Consumer<RecordView> check = view -> assertTrue(view.key() == null && view.value().remaining() == 8
                && view.value().getLong() == view.offset());
            ByteBuffer value = ByteBuffer.allocate(9).position(1);
            long bytes = 0;
            for (int round = 0; round < 3; round++) { // the first ones link the method handles
                bytes = -allocated();
                for (int i = 0; i < count; i += 2) {
                    appender.queue(next, value.putLong(1, next++));
                    appender.append(next, value.putLong(1, next++));
                }
                appender.flush();
                for (int left = count; left > 0;) {
                    left -= reader.poll(left, Duration.ZERO, check);
                }
                bytes += allocated();
            }
            assertTrue(bytes < count, bytes + " bytes");
        }
    }
}
