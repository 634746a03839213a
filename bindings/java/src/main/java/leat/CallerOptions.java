// SPDX-License-Identifier: Apache-2.0
package leat;

import java.nio.file.Path;
import java.time.Duration;
import java.util.Objects;
import java.util.function.Consumer;

/** For a {@link Caller} or for {@link Sessions}. The listeners run one at a time. Their exceptions are logged. */
public final class CallerOptions {
    String label = "";
    long timeoutNs;
    long sessionTimeoutNs;
    long spinNs;
    int inFlightMax = 4096;
    boolean pollsEvents;
    boolean queuesEvents;
    boolean isDirect;
    boolean isForQueries;
    boolean hasTls;
    String gateways;
    String user;
    String password;
    String caFile;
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

    /** Of the open and of each call. The default is the client's, or else 30 s. */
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

    /** Opens no session. The caller then cannot call, and appends nothing. */
    public CallerOptions queriesOnly() {
        isForQueries = true;
        return this;
    }

    /** Goes through leat-grpc at these addresses, each "HOST:PORT". See {@link Caller#connect}. */
    public CallerOptions gateways(String... addresses) {
        gateways = String.join(",", addresses);
        return this;
    }

    /** For the gateways. The service sees the uid of this login. */
    public CallerOptions login(String name, String secret) {
        user = Objects.requireNonNull(name, "user");
        password = Objects.requireNonNull(secret, "password");
        return this;
    }

    /** The system's certificates, and not the JVM's, verify the gateways. */
    public CallerOptions tls() {
        hasTls = true;
        return this;
    }

    /** The certificates in this PEM file verify the gateways. */
    public CallerOptions caFile(Path file) {
        caFile = file.toString();
        return this;
    }

    /** Makes {@link Caller#poll} give events and changes of the connection. Unlike a listener, it allocates nothing. */
    public CallerOptions pollEvents() {
        pollsEvents = true;
        return this;
    }

    /** Only for {@link Sessions}. Each session keeps its events for {@link CallerSession#nextEvent}. */
    public CallerOptions queueEvents() {
        queuesEvents = true;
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

    void checkRemote() {
        if (gateways == null) {
            throw new IllegalArgumentException("the options name no gateways");
        }
    }
}
