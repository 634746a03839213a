// SPDX-License-Identifier: Apache-2.0
package leat;

import java.time.Duration;
import java.util.Objects;

/** Spreads records over partitions by their keys. */
public final class Topic extends Destination implements AutoCloseable {
    Topic(Connection connection, String name, Child topic, Level level) {
        super(connection, name, 0, topic, level);
    }

    /** A view whose appends and readers use that level. Closing either closes both. */
    public Topic withLevel(Level other) {
        return new Topic(connection, name(), topic, other);
    }

    /** Makes appends use added partitions, and returns how many partitions there are. */
    public int refresh() {
        return (int) Call.run(connection, Call.Effect.LOOKS,
            (client, ns, call) -> Native.TOPIC_REFRESH_START.call(topic.handle(), ns, call)).value();
    }

    /** Joins a group with a lease of 10 s. A new group starts at the oldest records. */
    public Member join(String group) {
        return join(group, Start.FIRST, Duration.ofSeconds(10));
    }

    /** Joins a group. Only a new group uses the start. A lease is 100 ms to an hour. */
    public Member join(String group, Start start, Duration lease) {
        Objects.requireNonNull(group, "group");
        return new Member(connection, open(start, Abi.FEED_FOLLOW, group, Native.nanoseconds("lease", lease)));
    }

    /** Frees the topic before its client does. Its readers and members stay open. */
    @Override
    public void close() {
        topic.close(Native.TOPIC_CLOSE);
    }
}
