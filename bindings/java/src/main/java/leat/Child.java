// SPDX-License-Identifier: Apache-2.0
package leat;

/** libleat's handle of a topic or a feed. */
final class Child {
    private final Connection connection;
    private final String kind;
    private volatile long handle;

    Child(Connection connection, String kind, long handle) {
        this.connection = connection;
        this.kind = kind;
        this.handle = handle;
    }

    boolean isOpen() {
        return handle != 0 && connection.isOpen();
    }

    /** The handle is valid until the lock is released. */
    long handle() {
        if (!isOpen()) {
            throw LeatException.closed(connection.isOpen() ? kind : "client");
        }
        return handle;
    }

    void close(Native.Function close) {
        connection.run(() -> {
            if (isOpen()) {
                close.call(handle);
                handle = 0;
                connection.disarm();
                connection.dispatchIfBusy();
            }
        });
    }
}
