// SPDX-License-Identifier: Apache-2.0
package leat;

import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.nio.ByteBuffer;

/**
 * The deterministic class of a replicated service. Its methods run on one thread. An exception stops the process and
 * names the offset: for a bad command, use {@link Context#reject} or extend {@link DecodingService}.
 */
public interface Service {
    /**
     * Handles a call, or a plain record of NAME.in. The buffer is read-only and big-endian, and has the command from 0
     * to its limit. The next command overwrites it.
     */
    void apply(ByteBuffer command, Context context) throws Exception;

    /** Writes the state. Leat adds the timers and sessions. */
    void snapshot(DataOutputStream out) throws Exception;

    /** Reads a snapshot into a new instance. */
    void restore(DataInputStream in) throws Exception;

    /** The newest logic that the class has. {@link Context#version} is the one in force. */
    default long version() {
        return 1;
    }

    /** The timer has fired, and no longer exists. */
    default void onTimer(long timer, Context context) throws Exception { }

    /** A caller has connected as {@link Context#session}. */
    default void onSessionOpen(String label, Context context) throws Exception { }

    /** A session has ended. It has expired unless its caller closed it. {@link Context#closeReason} says more. */
    default void onSessionClose(boolean expired, Context context) throws Exception { }

    /** The version in force has risen. */
    default void onVersion(Context context) throws Exception { }
}
