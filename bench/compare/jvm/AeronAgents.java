// SPDX-License-Identifier: Apache-2.0

import io.aeron.archive.Archive;
import io.aeron.cluster.ConsensusModule;
import io.aeron.driver.MediaDriver;
import io.aeron.driver.ThreadingMode;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.agrona.concurrent.AgentInvoker;
import org.agrona.concurrent.IdleStrategy;

/**
 * Gives an {@link AeronNode} two polling threads instead of four, so that fewer queue for a core. This is the idle
 * strategy of the service's thread. It runs the media driver and the consensus module, and yields only if none of the
 * three had work. The archive keeps its thread, because it waits for the disk and refuses to change threads.
 *
 * <p>At times one of them blocks until another has acted, as in an election or when a session opens. So both also have
 * a sleeping thread, which runs it while the service's thread does not.
 */
final class AeronAgents implements IdleStrategy {
    private static final long LOOK_NS = 20_000_000;
    private static final long STAND_IN_NS = 200_000;

    private final BooleanSupplier hasJoined;
    private volatile Shared[] agents = {};
    private volatile long cycles;

    /** An agent that one thread at a time runs. */
    private record Shared(AgentInvoker invoker, AtomicBoolean isRunning) {
        int run() {
            if (!isRunning.compareAndSet(false, true)) {
                return 0;
            }
            int work = invoker.invoke();
            isRunning.lazySet(false);
            return work;
        }
    }

    /** Until the node has joined, the consensus module may wait for the service's thread. */
    AeronAgents(BooleanSupplier hasJoined) {
        this.hasJoined = hasJoined;
    }

    /** `startService` must come before the consensus module, whose start waits for the service. */
    void launch(MediaDriver.Context driver, Archive.Context archive, ConsensusModule.Context consensus,
                Runnable startService) {
        Shared first = share(MediaDriver.launch(driver.threadingMode(ThreadingMode.INVOKER)).sharedAgentInvoker());
        Archive.launch(archive);
        startService.run();
        Shared second = share(ConsensusModule.launch(consensus.useAgentInvoker(true)).conductorAgentInvoker());
        agents = new Shared[] {first, second};
    }

    private Shared share(AgentInvoker invoker) {
        Shared agent = new Shared(invoker, new AtomicBoolean());
        new Thread(() -> {
            for (long seen = 0;; LockSupport.parkNanos(STAND_IN_NS)) {
                for (; seen != cycles; LockSupport.parkNanos(LOOK_NS)) {
                    seen = cycles;
                }
                agent.run();
            }
        }).start();
        return agent;
    }

    @Override
    public void idle(int serviceWork) {
        int work = serviceWork;
        if (hasJoined.getAsBoolean()) {
            cycles++;
            for (Shared agent : agents) {
                work += agent.run();
            }
        }
        if (work == 0) {
            Thread.yield();
        }
    }

    @Override
    public void idle() {
        idle(0);
    }

    @Override
    public void reset() {}
}
