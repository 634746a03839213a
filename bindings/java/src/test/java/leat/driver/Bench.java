// SPDX-License-Identifier: Apache-2.0
package leat.driver;

import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.function.Consumer;
import leat.Appender;
import leat.Level;
import leat.Log;
import leat.Reader;
import leat.RecordView;
import leat.Start;

/** The driver's measurements. */
final class Bench {
    private static final Appender.Listener CHECK = (token, partition, offset, error) -> {
        if (error != null) {
            throw error;
        }
    };

    private Bench() { }

    static long append(Log log, int count, int bytes, int window) {
        ByteBuffer value = ByteBuffer.wrap(new byte[bytes]);
        long began = System.nanoTime();
        try (Appender appender = log.appender(window, CHECK)) {
            for (int i = 0; i < count; i++) {
                appender.queue(i, value);
            }
        }
        return System.nanoTime() - began;
    }

    static String read(Log log, Start start, int count) {
        long[] bytes = {0};
        Consumer<RecordView> add = record -> bytes[0] += record.valueLength();
        Duration timeout = Duration.ofMinutes(1);
        long began = System.nanoTime();
        try (Reader reader = log.follow(start)) {
            for (int left = count; left > 0;) {
                left -= reader.poll(left, timeout, add);
            }
        }
        return (System.nanoTime() - began) + " " + bytes[0];
    }

    static long latency(Log log, int count) {
        ByteBuffer value = ByteBuffer.wrap(new byte[64]);
        long[] times = new long[count];
        try (Appender appender = log.withLevel(Level.REPLICATED).appender(1, CHECK)) {
            for (int i = 0; i < count; i++) {
                times[i] = single(appender, value);
            }
        }
        Arrays.sort(times);
        return times[count / 2];
    }

    private static long single(Appender appender, ByteBuffer value) {
        long began = System.nanoTime();
        appender.append(0, value);
        appender.flush();
        return System.nanoTime() - began;
    }
}
