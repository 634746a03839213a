// SPDX-License-Identifier: Apache-2.0
package leat;

import java.nio.ByteBuffer;

/** A {@link Service} that also implements this interface answers queries. */
public interface QueryHandler {
    /**
     * Returns the answer for the uid {@code user}. It runs on the service's thread, and must not change the state. An
     * exception fails only this query: its caller gets {@link LeatException.Reason#REJECTED}, with its text.
     *
     * @param request as a command in {@link Service#apply}
     * @return a buffer whose remaining bytes are copied at once, so it may be reused
     */
    ByteBuffer query(ByteBuffer request, long user) throws Exception;
}
