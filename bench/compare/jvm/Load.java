// SPDX-License-Identifier: Apache-2.0

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Locale;

/**
 * One measurement of a JVM peer: the window or the schedule, the phases and the figures. It counts
 * like load.h. With a rate, latency runs from when an append was due. One thread starts appends,
 * and one thread ends them.
 */
final class Load {
    private static final long SECOND_NS = 1_000_000_000L;
    private static final long DRAIN_NS = 60 * SECOND_NS;
    private static final double TICKS_PER_SECOND = 100;
    private static long[] latencies = new long[1 << 24];

    final int size;
    private final int window;
    private final long rate;
    private final String[] pids;
    private final long beganNs;
    private final long fromNs;
    private long toNs;
    private final double[] cpu = new double[2];
    private int phase;
    private long started;
    private volatile long ended;
    private long appends;
    private long errors;
    private int latencyCount;

    /** A point is SIZE:INFLIGHT:RATE:WARM:SECONDS. Rate 0 keeps the window full. */
    Load(String point, String serverPids) {
        beganNs = System.nanoTime();
        String[] parts = point.split(":");
        size = Integer.parseInt(parts[0]);
        window = Integer.parseInt(parts[1]);
        rate = Long.parseLong(parts[2]);
        pids = serverPids.split(",");
        fromNs = beganNs + (long) (Double.parseDouble(parts[3]) * SECOND_NS);
        toNs = fromNs + (long) (Double.parseDouble(parts[4]) * SECOND_NS);
    }

    /** The lines of standard input: one request each. */
    static Iterable<String> requests() {
        return new BufferedReader(new InputStreamReader(System.in, StandardCharsets.US_ASCII))
            .lines()::iterator;
    }

    private static double cpuSeconds(String pid) throws IOException {
        String stat = Files.readString(Path.of("/proc", pid, "stat"));
        String[] fields = stat.substring(stat.lastIndexOf(')') + 2).split(" ");
        return (Long.parseLong(fields[11]) + Long.parseLong(fields[12])) / TICKS_PER_SECOND;
    }

    private void takeCpu() throws IOException {
        double servers = 0;
        for (String pid : pids) {
            servers += cpuSeconds(pid);
        }
        cpu[0] = servers - cpu[0];
        cpu[1] = cpuSeconds("self") - cpu[1];
        phase++;
    }

    long warmMs() {
        return (fromNs - beganNs) / 1_000_000;
    }

    /** Ends the measurement early. */
    void finish() {
        toNs = Math.min(toNs, System.nanoTime());
    }

    long dueNs() {
        return rate == 0 ? System.nanoTime() : beganNs + (long) (started * (double) SECOND_NS / rate);
    }

    boolean isFull() {
        return started - ended >= window;
    }

    /** The stamp of the next append, or 0 if none may start now. None starts after the end. */
    long next() {
        long now = System.nanoTime();
        long due = rate == 0 ? now : dueNs();
        return isFull() || due > now || now >= toNs ? 0 : due;
    }

    void start() {
        started++;
    }

    private void record(long stamp, long now) {
        if (stamp < fromNs) {
            return;
        }
        if (latencyCount == latencies.length) {
            latencies = Arrays.copyOf(latencies, 2 * latencyCount);
        }
        latencies[latencyCount++] = now - stamp;
    }

    void end(long stamp, boolean good) {
        long now = System.nanoTime();
        errors += good ? 0 : 1;
        appends += good && now >= fromNs && now < toNs ? 1 : 0;
        record(stamp, now);
        ended = ended + 1;
    }

    boolean isOver() throws IOException {
        long now = System.nanoTime();
        if (phase < 2 && now >= (phase == 0 ? fromNs : toNs)) {
            takeCpu();
        }
        if (now > toNs + DRAIN_NS) {
            throw new IOException((started - ended) + " appends did not end");
        }
        return phase == 2 && started == ended;
    }

    private double quantileUs(double share) {
        return latencyCount == 0 ? 0 : latencies[(int) ((latencyCount - 1) * share)] / 1e3;
    }

    void report() {
        long now = System.nanoTime();
        for (; rate != 0 && dueNs() < toNs; started++) {
            record(dueNs(), now); // an append that was never started would not have ended sooner
        }
        Arrays.sort(latencies, 0, latencyCount);
        System.out.printf(Locale.ROOT,
            "{\"acknowledged\":%d,\"appends\":%d,\"errors\":%d,\"seconds\":%.3f,\"p50_us\":%.2f,"
                + "\"p99_us\":%.2f,\"p999_us\":%.2f,\"max_us\":%.2f,\"servers_cpu_s\":%.3f,"
                + "\"client_cpu_s\":%.3f}%n",
            ended - errors, appends, errors, (toNs - fromNs) / 1e9, quantileUs(0.5),
            quantileUs(0.99), quantileUs(0.999), quantileUs(1), cpu[0], cpu[1]);
    }
}
