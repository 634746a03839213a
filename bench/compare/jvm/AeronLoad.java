// SPDX-License-Identifier: Apache-2.0

import io.aeron.cluster.client.AeronCluster;
import io.aeron.cluster.client.EgressListener;
import io.aeron.logbuffer.Header;
import java.io.IOException;
import java.nio.ByteBuffer;
import org.agrona.DirectBuffer;
import org.agrona.concurrent.UnsafeBuffer;

/**
 * Sends messages to the leader of an Aeron Cluster over IPC, and waits for the service's answers.
 *
 * <p>Arguments: SHARED_MEMORY_DIRECTORY SERVER_PIDS. Each line of input is a point.
 */
public final class AeronLoad implements EgressListener {
    private static final int BURST = 256;
    private Load load;

    @Override
    public void onMessage(long session, long timestamp, DirectBuffer buffer, int offset, int length,
                          Header header) {
        load.end(buffer.getLong(offset), true);
    }

    private void run(AeronCluster cluster) throws IOException {
        UnsafeBuffer message = new UnsafeBuffer(ByteBuffer.allocateDirect(load.size));
        while (!load.isOver()) {
            int work = 0;
            for (long stamp = load.next(); stamp != 0 && work < BURST; stamp = load.next()) {
                message.putLong(0, stamp);
                if (cluster.offer(message, 0, load.size) < 0) {
                    break;
                }
                load.start();
                work++;
            }
            if (work + cluster.pollEgress() == 0) {
                Thread.yield();
            }
        }
    }

    public static void main(String[] arguments) throws IOException {
        AeronLoad client = new AeronLoad();
        AeronCluster.Context context = new AeronCluster.Context()
            .aeronDirectoryName(arguments[0]).ingressChannel("aeron:ipc").ingressEndpoints(null)
            .egressChannel("aeron:ipc").egressListener(client).messageTimeoutNs(60_000_000_000L);
        try (AeronCluster cluster = AeronCluster.connect(context)) {
            for (String point : Load.requests()) {
                client.load = new Load(point, arguments[1]);
                client.run(cluster);
                client.load.report();
            }
        }
    }
}
