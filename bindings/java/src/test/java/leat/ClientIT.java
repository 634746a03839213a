// SPDX-License-Identifier: Apache-2.0
package leat;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assertions.fail;

import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.ThreadFactory;
import leat.LeatException.Reason;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** What the shared scenarios cannot ask. Needs a node at $LEAT_SOCKET. */
public final class ClientIT {
    private static final Message SAMPLE = Message.keyed(new byte[] {1}, new byte[] {2, 3});

    private final Client client = Client.attach();
    private final Log log = client.log("default");

    @AfterEach
    public void close() {
        client.close();
    }

    private static void fails(Reason reason, Runnable work) {
        assertTrue(assertThrows(LeatException.class, work::run).is(reason));
    }

    private static Throwable failure(CompletableFuture<?> future) {
        return assertThrows(CompletionException.class, future::join).getCause();
    }

    @Test
    public void aMemberPollsSeveralRecords() {
        client.createTopic("polled", 1, new Settings());
        Topic topic = client.topic("polled");
        for (int i = 0; i < 100; i++) {
            topic.append(SAMPLE);
        }
        Member member = topic.join("crew");
        int polls = 0;
        for (int left = 100; left > 0; polls++) {
            left -= member.poll(left, Duration.ofMinutes(1), record -> { });
        }
        assertTrue(polls < 50, polls + " polls");
    }

    @Test
    public void misuseAppendsNothing() {
        long end = log.end();
        Appender appender = log.appender(1, (token, partition, offset, error) -> fail());
        try (Client other = Client.attach()) {
            assertThrows(IllegalArgumentException.class, () -> other.transaction().append(log, SAMPLE));
        }
        assertEquals(WrongThreadException.class, failure(CompletableFuture.runAsync(appender::flush)).getClass());
        assertThrows(IllegalArgumentException.class, () -> log.appendBatch(List.of()));
        assertThrows(IllegalArgumentException.class, () -> log.appendAt(-1, SAMPLE));
        assertThrows(IllegalArgumentException.class, () -> client.log("default\0x"));
        Transaction transaction = client.transaction().append(log, SAMPLE);
        transaction.close();
        fails(Reason.CLOSED, transaction::commit);
        appender.close();
        fails(Reason.CLOSED, () -> appender.append(0, SAMPLE));
        assertEquals(end, log.appendAtAsync(end, SAMPLE).join().offset());
    }

    @Test
    @Timeout(value = 120, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
    public void aDependentActionThatWaitsForAFutureFailsInsteadOfHanging() {
        CompletableFuture<Long> outcome = new CompletableFuture<>(); // a thread in join() would help to run the action
        log.connection.run(() -> log.appendAsync(SAMPLE)
                .thenApply(first -> log.appendAsync(SAMPLE).thenApply(Position::offset).join())
                .whenComplete((offset, error) -> outcome.completeExceptionally(error)));
        assertTrue(failure(outcome) instanceof IllegalStateException);
        long last = log.appendAsync(SAMPLE).thenApply(first -> log.append(SAMPLE)).join().offset();
        assertEquals(last + 1, log.end());
    }

    @Test
    public void anInterruptAndACancellationLeaveTheOutcomeUnknown() {
        long first = log.append(SAMPLE).offset();
        Thread.currentThread().interrupt();
        assertFalse(assertThrows(OutcomeUnknownException.class, () -> log.append(SAMPLE)).is(Reason.TIMEOUT));
        assertTrue(Thread.interrupted());
        log.connection.run(() -> { // nobody takes the result meanwhile
            var future = log.appendAsync(SAMPLE);
            future.cancel(true);
            assertTrue(failure(future) instanceof OutcomeUnknownException);
        });
        assertEquals(first + 4, log.appendAsync(SAMPLE).thenApply(position -> log.append(SAMPLE)).join().offset());
    }

    @Test
    public void anInterruptedThreadsCloseDeliversFuturesAndQueuedRecords() {
        long end = log.end();
        try (Client other = Client.attach()) {
            Log own = other.log("default");
            own.appendAsync(SAMPLE);
            own.appender(8, (token, partition, offset, error) -> { }).queue(0, ByteBuffer.allocate(0));
            Thread.currentThread().interrupt();
        }
        assertTrue(Thread.interrupted());
        assertEquals(end + 2, log.end());
    }

    static void followerParks(Log followed, ThreadFactory kind) throws Exception {
        var waiting = new FutureTask<>(followed.follow(Start.offset(followed.end())).iterator()::hasNext);
        Thread thread = kind.newThread(waiting);
        thread.start();
        while (thread.getState() != Thread.State.TIMED_WAITING) {
            Thread.sleep(1);
        }
        followed.append(SAMPLE);
        assertTrue(waiting.get());
    }

    @Test
    @Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
    public void anIdleFollowerParks() throws Exception {
        followerParks(log, Thread::new);
    }

    @Test
    public void nothingWaitsForALongLinger() {
        Message keyed = Message.keyed(new byte[1], new byte[1]);
        try (Client lingering = Client.attach(null, 64, Duration.ofSeconds(5), Duration.ofHours(1))) {
            Log own = lingering.log("default");
            own.append(keyed);
            try (Appender appender = own.appender(8, (token, partition, offset, error) -> assertNull(error))) {
                appender.append(0, keyed);
            }
            own.appendAsync(keyed);
        }
    }

    @Test
    public void aFlushFailsUntilTheResultsAreTaken() {
        Message large = Message.of(new byte[2 << 20]);
        var future = log.appendAsync(large);
        try (Appender appender = log.appender(8, (token, partition, offset, error) -> { })) {
            appender.append(0, large);
            assertEquals(2, assertThrows(UndeliveredException.class, client::flush).count());
            assertEquals(2, assertThrows(UndeliveredException.class, client::flush).count());
        }
        failure(future);
        client.flush();
    }

    @Test
    public void aCommitAndAnAppendFollowTheQueuedRecordsOfTheirThread() {
        for (Runnable later : List.<Runnable>of(client.transaction().append(log, SAMPLE)::commit,
                () -> log.append(SAMPLE))) {
            try (Appender appender = log.appender(8, (end, partition, offset, error) -> assertEquals(end, offset))) {
                appender.queue(log.end(), ByteBuffer.allocate(0));
                later.run();
            }
        }
    }

    @Test
    public void messagesNameTheSettings() {
        var error = assertThrows(LeatException.class, () -> client.createLog("wrong", new Settings().segmentBytes(5)));
        assertTrue(error.getMessage().startsWith("Settings.segmentBytes"), error.getMessage());
    }

    @Test
    public void anotherThreadEndsAWaitButCannotRead() throws InterruptedException {
        for (int way = 0; way < 3; way++) {
            Reader reader = log.follow(Start.END);
            var waiting = new FutureTask<>(reader.iterator()::hasNext);
            Thread thread = new Thread(waiting);
            thread.start();
            while (!Arrays.toString(thread.getStackTrace()).contains("Connection.sleep")) {
                Thread.sleep(1);
            }
            assertThrows(IllegalStateException.class, reader.iterator()::hasNext);
            List.<Runnable>of(thread::interrupt, reader::close, client::close).get(way).run();
            thread.join();
            var error = (LeatException) assertThrows(ExecutionException.class, waiting::get).getCause();
            assertTrue(error.is(way == 0 ? Reason.TIMEOUT : Reason.CLOSED));
        }
    }

    @Test
    public void aMemberCommitsOnlyWhatItHasGiven() {
        client.createTopic("iterated", 1, new Settings());
        Topic topic = client.topic("iterated");
        client.transaction().append(topic, SAMPLE).append(topic, SAMPLE).commit();
        assertEquals(List.of(SAMPLE, SAMPLE), topic.read(Start.FIRST).stream().map(LogRecord::message).toList());
        Member member = topic.join("crew");
        topic.close();
        fails(Reason.CLOSED, () -> topic.append(SAMPLE));
        assertTrue(member.iterator().hasNext());
        assertThrows(IllegalStateException.class, member::commit);
        assertEquals(0, member.iterator().next().offset());
        member.commit();
        assertEquals(1, member.iterator().next().offset());
        member.transaction().close();
        assertEquals(1, member.iterator().next().offset());
    }

    @Test
    public void anAppenderWaitsForRoomAndReportsARefusalInItsPlace() {
        var outcomes = new ArrayList<Long>();
        long first = log.end();
        try (Client narrow = Client.attach(null, 2); Appender appender = narrow.log("default").appender(100,
            (token, partition, offset, error) -> outcomes.add(error == null ? offset - first : -token))) {
            for (int i = 0; i < 7; i++) {
                appender.queue(i, ByteBuffer.allocate(i == 5 ? 2 << 20 : i));
            }
        }
        assertEquals(List.of(0L, 1L, 2L, 3L, 4L, -5L, 5L), outcomes);
    }
}
