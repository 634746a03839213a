// SPDX-License-Identifier: Apache-2.0
package leat;

import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Supplier;
import java.util.stream.IntStream;

/** A connection to the node on this host. It survives restarts of that node. Threads may share it. */
public final class Client implements AutoCloseable {
    private final Connection connection;
    private final Path socket;

    private Client(Path socket, Connection connection) {
        this.socket = socket;
        this.connection = connection;
    }

    /** Connects to the node at $LEAT_SOCKET, else at /run/leat/leat.sock or of the local cluster. Waits up to 5 s. */
    public static Client attach() {
        return attach(null);
    }

    /** Connects to the node at that socket. Null stands for the default. */
    public static Client attach(Path socket) {
        return attach(socket, 4096);
    }

    /** Also limits the appends in flight. */
    public static Client attach(Path socket, int inFlightMax) {
        return attach(socket, inFlightMax, Duration.ofSeconds(5));
    }

    /** Also says how long to wait for a node that is starting. */
    public static Client attach(Path socket, int inFlightMax, Duration timeout) {
        return attach(socket, inFlightMax, timeout, Duration.ZERO);
    }

    /** Also lets keyed records wait up to {@code linger}, to be gathered by partition. */
    public static Client attach(Path socket, int inFlightMax, Duration timeout, Duration linger) {
        long lingerNs = linger.isZero() ? 0 : Native.nanoseconds("linger", linger);
        int window = (int) Native.unsigned("inFlightMax", inFlightMax);
        long attachNs = Native.nanoseconds("timeout", timeout);
        return Threads.open(() -> new Client(socket, new Connection(socket, window, attachNs, lingerNs)),
            Client::close);
    }

    /** The release of libleat. */
    public static String libraryVersion() {
        return Native.string(Native.VERSION.pointer());
    }

    /** Sets the timeout of later operations. It is 30 s at first. */
    public void setTimeout(Duration timeout) {
        if (timeout.isNegative() || timeout.isZero()) {
            throw new IllegalArgumentException("timeout is " + timeout + ", expected more than 0");
        }
        connection.timeoutNs = Native.nanoseconds("timeout", timeout);
    }

    /** Opens a log. If there is none, the reason is {@link LeatException.Reason#NO_LOG}. */
    public Log log(String name) {
        int log = look(Abi.ADMIN_LOG_OPEN, name).get(0).getInt(Abi.Resource.LOG);
        return new Log(connection, name, log, Level.DURABLE);
    }

    /** Opens a topic. If there is none, the reason is {@link LeatException.Reason#NO_TOPIC}. */
    public Topic topic(String name) {
        try (Scope arena = new Scope()) {
            long text = arena.name(name).address();
            long topic = Call.run(connection, Call.Effect.LOOKS,
                (client, ns, call) -> Native.TOPIC_OPEN_START.call(client, text, ns, call)).handle();
            return new Topic(connection, name, new Child(connection, "topic", topic), Level.DURABLE);
        }
    }

    /** Opens a session with a replicated service. */
    public Caller service(String name) {
        return service(name, new CallerOptions());
    }

    /** Opens a session with these options, and waits until the service has seen it. */
    public Caller service(String name, CallerOptions options) {
        connection.client();
        return Threads.open(() -> new Caller(socket, name, options, connection.timeoutNs), Caller::close);
    }

    /** Makes a handle for many sessions with a replicated service. It has none yet. */
    public Sessions sessions(String name, CallerOptions options) {
        connection.client();
        return Threads.open(() -> new Sessions(socket, name, options, connection.timeoutNs), Sessions::close);
    }

    /** Opens a reader of a replicated service's events that ends at the present tail. The start cannot be a time. */
    public EventReader events(String name, Start start) {
        return new EventReader(this, name, start, false);
    }

    /** As {@link #events}, but the reader waits at the tail. */
    public EventReader followEvents(String name, Start start) {
        return new EventReader(this, name, start, true);
    }

    /** Runs one process of a replicated service on this thread, as {@link Server#run} does. */
    public void serve(String name, Supplier<? extends Service> factory) {
        server(name, factory, new ServerOptions()).run();
    }

    /** Joins a replicated service. The factory makes a new instance for each restore. */
    public <S extends Service> Server<S> server(String name, Supplier<S> factory, ServerOptions options) {
        connection.client();
        return Threads.open(() -> new Server<>(socket, name, factory, options), Server::close);
    }

    /** An empty transaction. Nothing is sent before its commit. */
    public Transaction transaction() {
        return new Transaction(connection, null);
    }

    /** Creates a log, and returns when it takes appends. */
    public void createLog(String name, Settings settings) {
        admin(Call.Effect.CHANGES, Abi.ADMIN_LOG_CREATE, name, 0, settings);
    }

    /** Deletes a log and its records on every node. */
    public void deleteLog(String name) {
        admin(Call.Effect.CHANGES, Abi.ADMIN_LOG_DELETE, name, 0, new Settings());
    }

    /** Creates a topic, and returns when it takes appends. */
    public void createTopic(String name, int partitions, Settings settings) {
        admin(Call.Effect.CHANGES, Abi.ADMIN_TOPIC_CREATE, name, partitions, settings);
    }

    /** Raises the number of partitions. See {@link Topic#refresh}. */
    public void growTopic(String name, int partitions) {
        admin(Call.Effect.CHANGES, Abi.ADMIN_TOPIC_GROW, name, partitions, new Settings());
    }

    /** Deletes a topic and its records on every node. */
    public void deleteTopic(String name) {
        admin(Call.Effect.CHANGES, Abi.ADMIN_TOPIC_DELETE, name, 0, new Settings());
    }

    /** All names, also those of partitions and groups. */
    public List<String> logs() {
        return look(Abi.ADMIN_LOG_LIST, "").stream().map(item -> Memory.string(item, Abi.Resource.NAME)).toList();
    }

    /** The number of partitions of each topic. */
    public Map<String, Integer> topics() {
        var topics = new TreeMap<String, Integer>();
        for (ByteBuffer item : look(Abi.ADMIN_TOPIC_LIST, "")) {
            topics.put(Memory.string(item, Abi.Resource.NAME), item.getInt(Abi.Resource.PARTITIONS));
        }
        return topics;
    }

    /** The nodes of each log. */
    public Map<String, Placement> placements() {
        var placements = new TreeMap<String, Placement>();
        for (ByteBuffer item : look(Abi.ADMIN_PLACEMENTS, "")) {
            var replicas = IntStream.range(0, item.getInt(Abi.Placement.REPLICA_COUNT));
            placements.put(Memory.string(item, Abi.Placement.NAME), new Placement(
                item.getInt(Abi.Placement.LEADER_NODE),
                replicas.mapToObj(i -> item.getInt(Abi.Placement.REPLICAS + 4 * i)).toList()));
        }
        return placements;
    }

    /** Whether the client is open, and a node listens at its socket. This tells a dead node from a quiet log. */
    public boolean isNodeUp() {
        return connection.get(() -> connection.isIn(Abi.STATE_NODE_UP));
    }

    /**
     * Whether the node runs, and knows a leader of each log that this client reads. This tells a node that is hung
     * or cut off from a quiet log.
     */
    public boolean isInContact() {
        return connection.get(
            () -> connection.isIn(Abi.STATE_NODE_UP) && !connection.isIn(Abi.STATE_NODE_SILENT | Abi.STATE_NO_LEADER));
    }

    /**
     * Waits for all earlier appends.
     *
     * @throws UndeliveredException for those that are late, or that have failed unnoticed
     */
    public void flush() {
        connection.run(connection.delivery::flush);
    }

    /** Flushes, and closes the client with its topics and readers. It closes them also if the flush throws. */
    @Override
    public void close() {
        connection.run(() -> connection.delivery.close(connection.timeoutNs));
    }

    private List<ByteBuffer> look(int operation, String name) {
        return admin(Call.Effect.LOOKS, operation, name, 0, new Settings());
    }

    private List<ByteBuffer> admin(Call.Effect effect, int operation, String name, int count, Settings settings) {
        try (Scope arena = new Scope()) {
            Memory resource = arena.allocate(Abi.Resource.SIZEOF).put(0, settings.resource);
            resource.setInt(Abi.Resource.SIZE, Abi.Resource.SIZEOF);
            resource.setInt(Abi.Resource.PARTITIONS, (int) Native.unsigned("partitions", count));
            resource.put(Abi.Resource.NAME, arena.name(name).bytes);
            return Call.run(connection, effect,
                (client, ns, call) -> Native.ADMIN_START.call(client, operation, resource.address(), ns, call)).items();
        }
    }
}
