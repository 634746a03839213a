// SPDX-License-Identifier: Apache-2.0

import io.aeron.ExclusivePublication;
import io.aeron.Image;
import io.aeron.Publication;
import io.aeron.archive.Archive;
import io.aeron.archive.client.AeronArchive;
import io.aeron.cluster.ClusteredMediaDriver;
import io.aeron.cluster.ConsensusModule;
import io.aeron.cluster.codecs.CloseReason;
import io.aeron.cluster.service.ClientSession;
import io.aeron.cluster.service.Cluster;
import io.aeron.cluster.service.ClusteredService;
import io.aeron.cluster.service.ClusteredServiceContainer;
import io.aeron.driver.MediaDriver;
import io.aeron.logbuffer.Header;
import java.io.File;
import java.io.IOException;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.agrona.DirectBuffer;
import org.agrona.concurrent.UnsafeBuffer;

/**
 * A member of an Aeron Cluster whose service answers each message with its first eight bytes.
 * With the property "echo" it is the service of {@link Echo}. Member 0 leads, unless "leader" is -1.
 * The tuning comes from system properties (jvm.py). "twoThreads" chooses {@link AeronAgents}.
 *
 * <p>The file "retain" in its directory makes it purge the log's recording down to so many bytes. A
 * real service would take a snapshot first. The file "count" makes it print how many messages it has
 * applied, once its archive has recorded them all.
 *
 * <p>Arguments: ID DIRECTORY SHARED_MEMORY_DIRECTORY MEMBERS
 */
public final class AeronNode implements ClusteredService {
    private static final boolean IS_ECHO = Boolean.getBoolean("echo");
    private static final long LOG_RECORDING = 0;
    private static final long LOOK_MS = 100;
    private final AtomicLong applied = new AtomicLong();
    private final AtomicLong appliedPosition = new AtomicLong();
    private Cluster cluster;
    private boolean hasJoined;
    private byte[] state = {};
    private final OrderBook book = new OrderBook();
    private final UnsafeBuffer message = new UnsafeBuffer(book.message);
    private final OrderBook.Fills fills =
        owner -> send(cluster.getClientSession(owner), message, 0, OrderBook.FILL_BYTES);

    @Override
    public void onStart(Cluster started, Image snapshot) {
        cluster = started;
    }

    @Override
    public void onSessionMessage(ClientSession session, long timestamp, DirectBuffer buffer,
                                 int offset, int length, Header header) {
        appliedPosition.lazySet(header.position());
        applied.lazySet(applied.get() + 1);
        if (IS_ECHO && length == Integer.BYTES) {
            state = Echo.state(buffer.getInt(offset, ByteOrder.BIG_ENDIAN));
        }
        if (Echo.IS_BOOK) {
            book.apply(session.id(), buffer.getLong(offset, ByteOrder.BIG_ENDIAN),
                buffer.getLong(offset + 8, ByteOrder.BIG_ENDIAN), buffer.getLong(offset + 16, ByteOrder.BIG_ENDIAN),
                fills);
            send(session, message, 0, OrderBook.ORDER_BYTES);
        } else {
            send(session, buffer, offset, IS_ECHO ? length : Long.BYTES);
        }
    }

    private void send(ClientSession session, DirectBuffer buffer, int offset, int length) {
        long result = session.offer(buffer, offset, length);
        while (result == Publication.BACK_PRESSURED || result == Publication.ADMIN_ACTION) {
            cluster.idleStrategy().idle();
            result = session.offer(buffer, offset, length);
        }
    }

    @Override
    public void onRoleChange(Cluster.Role role) {
        System.out.println("role " + role);
    }

    /** This event comes from the log, so the archive has the log's recording by now. */
    @Override
    public void onNewLeadershipTermEvent(long term, long position, long timestamp, long termPosition,
                                         int leader, int logSession, TimeUnit unit, int version) {
        hasJoined = true;
        System.out.println("joined");
    }

    @Override
    public void onSessionOpen(ClientSession session, long timestamp) {}

    @Override
    public void onSessionClose(ClientSession session, long timestamp, CloseReason reason) {}

    @Override
    public void onTimerEvent(long correlation, long timestamp) {}

    @Override
    public void onTakeSnapshot(ExclusivePublication publication) {
        UnsafeBuffer bytes = new UnsafeBuffer(state);
        for (int at = 0; at < state.length;) {
            int length = Math.min(publication.maxPayloadLength(), state.length - at);
            if (publication.offer(bytes, at, length) > 0) {
                at += length;
            } else {
                cluster.idleStrategy().idle();
            }
        }
    }

    @Override
    public void onTerminate(Cluster ended) {}

    private static void purge(AeronArchive archive, long retainedBytes) {
        long segmentBytes = Archive.Configuration.segmentFileLength();
        long start = (archive.getRecordingPosition(LOG_RECORDING) - retainedBytes)
            / segmentBytes * segmentBytes;
        if (start > archive.getStartPosition(LOG_RECORDING)) {
            archive.purgeSegments(LOG_RECORDING, start);
        }
    }

    private void serveFiles(Path directory, AeronArchive.Context context)
        throws IOException, InterruptedException {
        Path retain = directory.resolve("retain");
        Path count = directory.resolve("count");
        while (!Files.exists(retain) && !Files.exists(count)) {
            Thread.sleep(LOOK_MS);
        }
        try (AeronArchive archive = AeronArchive.connect(context)) {
            for (;; Thread.sleep(LOOK_MS)) {
                long messages = applied.get();
                if (Files.exists(count)
                    && archive.getRecordingPosition(LOG_RECORDING) >= appliedPosition.get()) {
                    System.out.println("stored " + messages);
                } else if (Files.exists(retain)) {
                    purge(archive, Long.parseLong(Files.readString(retain)));
                }
            }
        }
    }

    public static void main(String[] arguments) throws IOException, InterruptedException {
        int id = Integer.parseInt(arguments[0]);
        File clusterDirectory = new File(arguments[1], "cluster");
        String aeronDirectory = arguments[2];
        String members = arguments[3];
        String archiveEndpoint = members.split("\\|")[id].split(",")[5];
        String anyPort = "aeron:udp?endpoint=127.0.0.1:0";
        String local = "aeron:ipc?term-length=64k";
        AeronArchive.Context archiveClient = new AeronArchive.Context()
            .controlRequestChannel(local).controlResponseChannel(local)
            .aeronDirectoryName(aeronDirectory);
        var driver = new MediaDriver.Context().aeronDirectoryName(aeronDirectory).dirDeleteOnStart(true);
        var archive = new Archive.Context().aeronDirectoryName(aeronDirectory)
            .archiveDir(new File(arguments[1], "archive"))
            .controlChannel("aeron:udp?endpoint=" + archiveEndpoint).localControlChannel(local)
            .replicationChannel(anyPort).recordingEventsEnabled(false);
        var consensus = new ConsensusModule.Context().aeronDirectoryName(aeronDirectory)
            .clusterDir(clusterDirectory).clusterMemberId(id).clusterMembers(members)
            .appointedLeaderId(Integer.getInteger("leader", 0))
            .ingressChannel("aeron:udp?term-length=64k")
            .isIpcIngressAllowed(true).replicationChannel(anyPort)
            .archiveContext(archiveClient.clone());
        AeronNode node = new AeronNode();
        var service = new ClusteredServiceContainer.Context().aeronDirectoryName(aeronDirectory)
            .clusterDir(clusterDirectory).archiveContext(archiveClient.clone())
            .clusteredService(node);
        if (Boolean.getBoolean("twoThreads")) {
            AeronAgents agents = new AeronAgents(() -> node.hasJoined);
            agents.launch(driver, archive, consensus,
                () -> ClusteredServiceContainer.launch(service.idleStrategySupplier(() -> agents)));
        } else {
            ClusteredMediaDriver.launch(driver, archive, consensus);
            ClusteredServiceContainer.launch(service);
        }
        try {
            node.serveFiles(Path.of(arguments[1]), archiveClient.clone());
        } catch (RuntimeException error) {
            error.printStackTrace();
            Runtime.getRuntime().halt(1); // a node that no longer purges must not be measured
        }
    }
}
