// SPDX-License-Identifier: Apache-2.0
package leat;

/** Logs the exceptions that fail only one query or command. Callers can cause any number of those (BD22). */
final class Failures {
    private static final int PER_MINUTE = 10;
    private static final long MINUTE_NS = 60_000_000_000L;

    private static long minuteEndNs = System.nanoTime();
    private static long count;

    private Failures() { }

    /** This failure's number within its minute. */
    private static synchronized long take() {
        long nowNs = System.nanoTime();
        if (nowNs - minuteEndNs >= 0) {
            minuteEndNs = nowNs + MINUTE_NS;
            count = 0;
        }
        return ++count;
    }

    static void log(String what, Throwable error) {
        long number = take();
        if (number > PER_MINUTE) {
            return;
        }
        String line = number == PER_MINUTE ? what + " (no more are logged in this minute)" : what;
        try {
            Machine.log(line, error);
        } catch (Throwable faulty) { // formatting the error runs the program's code
            Machine.log(line + ": " + error.getClass().getName(), null);
        }
    }
}
