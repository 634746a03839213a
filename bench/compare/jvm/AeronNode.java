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
import org.agrona.DirectBuffer;

/**
 * A member of an Aeron Cluster whose service answers each message with its first eight bytes.
 * Member 0 leads. The tuning comes from system properties (jvm.py).
 *
 * <p>Arguments: ID DIRECTORY SHARED_MEMORY_DIRECTORY MEMBERS
 */
public final class AeronNode implements ClusteredService {
    private Cluster cluster;

    @Override
    public void onStart(Cluster started, Image snapshot) {
        cluster = started;
    }

    @Override
    public void onSessionMessage(ClientSession session, long timestamp, DirectBuffer buffer,
                                 int offset, int length, Header header) {
        long result = session.offer(buffer, offset, Long.BYTES);
        while (result == Publication.BACK_PRESSURED || result == Publication.ADMIN_ACTION) {
            cluster.idleStrategy().idle();
            result = session.offer(buffer, offset, Long.BYTES);
        }
    }

    @Override
    public void onRoleChange(Cluster.Role role) {
        System.out.println("role " + role);
    }

    @Override
    public void onSessionOpen(ClientSession session, long timestamp) {}

    @Override
    public void onSessionClose(ClientSession session, long timestamp, CloseReason reason) {}

    @Override
    public void onTimerEvent(long correlation, long timestamp) {}

    @Override
    public void onTakeSnapshot(ExclusivePublication publication) {}

    @Override
    public void onTerminate(Cluster ended) {}

    public static void main(String[] arguments) throws InterruptedException {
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
        ClusteredMediaDriver.launch(
            new MediaDriver.Context().aeronDirectoryName(aeronDirectory).dirDeleteOnStart(true),
            new Archive.Context().aeronDirectoryName(aeronDirectory)
                .archiveDir(new File(arguments[1], "archive"))
                .controlChannel("aeron:udp?endpoint=" + archiveEndpoint).localControlChannel(local)
                .replicationChannel(anyPort).recordingEventsEnabled(false),
            new ConsensusModule.Context().aeronDirectoryName(aeronDirectory)
                .clusterDir(clusterDirectory).clusterMemberId(id).clusterMembers(members)
                .appointedLeaderId(0).ingressChannel("aeron:udp?term-length=64k")
                .isIpcIngressAllowed(true).replicationChannel(anyPort)
                .archiveContext(archiveClient.clone()));
        ClusteredServiceContainer.launch(
            new ClusteredServiceContainer.Context().aeronDirectoryName(aeronDirectory)
                .clusterDir(clusterDirectory).archiveContext(archiveClient.clone())
                .clusteredService(new AeronNode()));
        Thread.currentThread().join();
    }
}
