// SPDX-License-Identifier: Apache-2.0

import io.aeron.cluster.ClusterControl;
import io.aeron.cluster.client.AeronCluster;
import io.aeron.cluster.client.EgressListener;
import io.aeron.logbuffer.Header;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import org.agrona.DirectBuffer;
import org.agrona.concurrent.UnsafeBuffer;

/**
 * The caller of AeronNode's echo service. It uses a member's media driver.
 *
 * <p>Arguments: SHARED_MEMORY_DIRECTORY INGRESS SERVER_PIDS. INGRESS is "ipc" at the leader, or the members' endpoints.
 * For those, the property "channel" has the settings of both directions.
 */
public final class AeronEcho extends Echo implements EgressListener {
    private final UnsafeBuffer message = new UnsafeBuffer();
    private AeronCluster cluster;

    @Override
    public void onMessage(long session, long timestamp, DirectBuffer buffer, int offset, int length, Header header) {
        if (IS_BOOK) {
            orders.take(buffer.getLong(offset + length - 16, ByteOrder.BIG_ENDIAN),
                buffer.getLong(offset + length - 8, ByteOrder.BIG_ENDIAN));
        }
        take(length < Long.BYTES ? 0 : buffer.getLong(offset, ByteOrder.BIG_ENDIAN), length);
    }

    @Override
    public void onNewLeader(long session, long term, int leader, String endpoints) {
        mustResend = true;
    }

    @Override
    boolean offer(ByteBuffer command) {
        if (message.byteBuffer() != command) {
            message.wrap(command);
        }
        return cluster.offer(message, 0, command.limit()) > 0;
    }

    @Override
    int poll(boolean mayWait) {
        return cluster.pollEgress();
    }

    @Override
    void snapshot() throws IOException, InterruptedException {
        var toggle = ClusterControl.findControlToggle(cluster.context().aeron().countersReader(), 0);
        if (!ClusterControl.ToggleState.SNAPSHOT.toggle(toggle)) {
            throw new IOException("the snapshot did not start");
        }
        while (ClusterControl.ToggleState.get(toggle) != ClusterControl.ToggleState.NEUTRAL) {
            Thread.sleep(10);
        }
    }

    public static void main(String[] arguments) throws Exception {
        AeronEcho echo = new AeronEcho();
        boolean isLocal = "ipc".equals(arguments[1]);
        String udp = System.getProperty("channel", "aeron:udp?term-length=64k");
        echo.cluster = AeronCluster.connect(new AeronCluster.Context().aeronDirectoryName(arguments[0])
            .ingressChannel(isLocal ? "aeron:ipc" : udp)
            .ingressEndpoints(isLocal ? null : arguments[1])
            .egressChannel(isLocal ? "aeron:ipc" : udp + "|endpoint=127.0.0.1:0")
            .egressListener(echo).messageTimeoutNs(60_000_000_000L).newLeaderTimeoutNs(60_000_000_000L));
        echo.serve(arguments[2]);
        echo.cluster.close();
    }
}
