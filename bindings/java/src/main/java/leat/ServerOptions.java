// SPDX-License-Identifier: Apache-2.0
package leat;

import java.time.Duration;
import java.util.Objects;
import java.util.function.Consumer;

/** The options of a {@link Server}. Its listeners run on the serving thread. Their exceptions end the run. */
public final class ServerOptions {
    Consumer<Server.Role> onRole = role -> { };
    Consumer<Boolean> onConnection = isUp -> { };
    long spinNs;

    /** Begins with the defaults. */
    public ServerOptions() { }

    /** The listener gets each new role of this process. */
    public ServerOptions onRole(Consumer<Server.Role> listener) {
        onRole = Objects.requireNonNull(listener, "listener");
        return this;
    }

    /** The listener gets true when the node is up and the commands have a leader, and otherwise false. */
    public ServerOptions onConnection(Consumer<Boolean> listener) {
        onConnection = Objects.requireNonNull(listener, "listener");
        return this;
    }

    /** Busy-waits for this long before sleeping. */
    public ServerOptions spin(Duration time) {
        spinNs = Native.nanoseconds("spin", time);
        return this;
    }
}
