// SPDX-License-Identifier: Apache-2.0
package leat;

import java.time.Duration;
import java.util.Objects;

/** The options of one of many {@link Sessions}. */
public final class SessionOptions {
    String label = "";
    long sessionTimeoutNs;
    String user;
    String password;
    Object attachment;

    /** Begins with the defaults. */
    public SessionOptions() { }

    /** For {@link Service#onSessionOpen}. It has at most 255 bytes. */
    public SessionOptions label(String text) {
        label = Objects.requireNonNull(text, "label");
        return this;
    }

    /** Replaces {@link CallerOptions#sessionTimeout} for this session. */
    public SessionOptions sessionTimeout(Duration time) {
        sessionTimeoutNs = Math.max(1, Native.nanoseconds("sessionTimeout", time));
        return this;
    }

    /** Replaces {@link CallerOptions#login} for this session. Only with gateways. */
    public SessionOptions login(String name, String secret) {
        user = Objects.requireNonNull(name, "user");
        password = Objects.requireNonNull(secret, "password");
        return this;
    }

    /** The program's own object, which {@link CallerSession#attachment} returns. */
    public SessionOptions attachment(Object object) {
        attachment = object;
        return this;
    }
}
