// SPDX-License-Identifier: Apache-2.0
package leat;

import java.time.Duration;
import java.util.Objects;
import java.util.function.Consumer;

/** The options of a {@link Caller}. Its listeners run one at a time. Their exceptions are logged. */
public final class CallerOptions {
    String label = "";
    long timeoutNs;
    long sessionTimeoutNs;
    long spinNs;
    int inFlightMax = 4096;
    boolean pollsEvents;
    boolean isDirect;
    Consumer<Event> onEvent;
    Consumer<Boolean> onConnection;
    Consumer<LeatException> onEnd;

    /** Begins with the defaults. */
    public CallerOptions() { }

    /** For {@link Service#onSessionOpen}. It has at most 255 bytes. */
    public CallerOptions label(String text) {
        label = Objects.requireNonNull(text, "label");
        return this;
    }

    /** Of the open and of each call. The default is the client's. */
    public CallerOptions timeout(Duration time) {
        timeoutNs = Math.max(1, Native.nanoseconds("timeout", time));
        return this;
    }

    /** The silence after which the session expires: 1 s to 1 h. The default is 10 s. */
    public CallerOptions sessionTimeout(Duration time) {
        sessionTimeoutNs = Math.max(1, Native.nanoseconds("sessionTimeout", time));
        return this;
    }

    /** Busy-waits for this long before sleeping. */
    public CallerOptions spin(Duration time) {
        spinNs = Native.nanoseconds("spin", time);
        return this;
    }

    /** Limits the calls whose reply was not taken, up to 32,768. The default is 4,096. */
    public CallerOptions inFlightMax(int count) {
        if (count < 1) {
            throw new IllegalArgumentException("inFlightMax is " + count + ", expected at least 1");
        }
        inFlightMax = count;
        return this;
    }

    /** Replies come through shared memory from a process on the caller's node, if there is one, and are not logged. */
    public CallerOptions directReplies() {
        isDirect = true;
        return this;
    }

    /** Makes {@link Caller#poll} give events and changes of the connection. Unlike a listener, it allocates nothing. */
    public CallerOptions pollEvents() {
        pollsEvents = true;
        return this;
    }

    /** The listener gets the events that name this session. */
    public CallerOptions onEvent(Consumer<Event> listener) {
        onEvent = listener;
        return this;
    }

    /** The listener gets false when the node or the leader is lost, and true when both are back. */
    public CallerOptions onConnection(Consumer<Boolean> listener) {
        onConnection = listener;
        return this;
    }

    /** The listener learns why the session has ended without a close. */
    public CallerOptions onEnd(Consumer<LeatException> listener) {
        onEnd = listener;
        return this;
    }
}
