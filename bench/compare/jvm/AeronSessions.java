// SPDX-License-Identifier: Apache-2.0

import static java.nio.ByteOrder.BIG_ENDIAN;

import io.aeron.Aeron;
import io.aeron.cluster.client.AeronCluster;
import io.aeron.cluster.codecs.MessageHeaderDecoder;
import io.aeron.cluster.codecs.SessionMessageHeaderDecoder;
import io.aeron.logbuffer.FragmentHandler;
import io.aeron.logbuffer.Header;
import java.nio.ByteBuffer;
import org.agrona.DirectBuffer;
import org.agrona.collections.Long2LongHashMap;
import org.agrona.concurrent.UnsafeBuffer;

/**
 * {@link ManySessions} on Aeron Cluster, as a gateway would have them. All share one publication for their calls and
 * one for their replies, and one subscription reads the latter. They use the leader's media driver.
 *
 * <p>Arguments: SHARED_MEMORY_DIRECTORY INGRESS_CHANNEL EGRESS_CHANNEL SERVER_PIDS. Over UDP, the property "endpoints"
 * has the leader's.
 */
public final class AeronSessions extends ManySessions implements FragmentHandler {
    /** Each has a subscription while it opens, which reads the answers to all of them. */
    private static final int OPENING_MAX = 32;
    private static final int FRAGMENTS_MAX = 1024;

    private final AeronCluster.Context settings;
    private final AeronCluster[] sessions = new AeronCluster[SESSIONS_MAX];
    private final Long2LongHashMap numbersById = new Long2LongHashMap(-1);
    private final UnsafeBuffer message = new UnsafeBuffer();
    private final MessageHeaderDecoder kind = new MessageHeaderDecoder();
    private final SessionMessageHeaderDecoder envelope = new SessionMessageHeaderDecoder();

    private AeronSessions(AeronCluster.Context settings) {
        this.settings = settings;
    }

    @Override
    void open(int begin, int end) {
        var opening = new AeronCluster.AsyncConnect[end];
        int started = begin;
        for (int oldest = begin; oldest < end; Thread.yield()) {
            for (; started < Math.min(end, oldest + OPENING_MAX); started++) {
                opening[started] = AeronCluster.asyncConnect(settings.clone());
            }
            for (int number = oldest; number < started; number++) {
                if (sessions[number] == null) {
                    sessions[number] = opening[number].poll();
                }
            }
            for (; oldest < started && sessions[oldest] != null; oldest++) {
                numbersById.put(sessions[oldest].clusterSessionId(), oldest);
                if (oldest > 0) {
                    sessions[oldest].egressSubscription().close();
                }
            }
        }
    }

    @Override
    public void onFragment(DirectBuffer buffer, int offset, int length, Header header) {
        if (kind.wrap(buffer, offset).templateId() == SessionMessageHeaderDecoder.TEMPLATE_ID) {
            envelope.wrap(buffer, offset + MessageHeaderDecoder.ENCODED_LENGTH, kind.blockLength(), kind.version());
            int at = offset + AeronCluster.SESSION_HEADER_LENGTH;
            take((int) numbersById.get(envelope.clusterSessionId()), buffer.getLong(at, BIG_ENDIAN),
                buffer.getLong(at + 8, BIG_ENDIAN), buffer.getLong(offset + length - Long.BYTES, BIG_ENDIAN),
                offset + length - at);
        }
    }

    @Override
    boolean offer(int session, ByteBuffer command) {
        if (message.byteBuffer() != command) {
            message.wrap(command);
        }
        return sessions[session].offer(message, 0, command.limit()) > 0;
    }

    @Override
    int poll(boolean mayWait) {
        return sessions[0].egressSubscription().poll(this, FRAGMENTS_MAX);
    }

    public static void main(String[] arguments) throws Exception {
        try (Aeron aeron = Aeron.connect(new Aeron.Context().aeronDirectoryName(arguments[0]))) {
            new AeronSessions(new AeronCluster.Context().aeron(aeron).isIngressExclusive(false)
                .ingressChannel(arguments[1]).ingressEndpoints(System.getProperty("endpoints"))
                .egressChannel(arguments[2]).messageTimeoutNs(60_000_000_000L)).serve(arguments[3]);
        }
    }
}
