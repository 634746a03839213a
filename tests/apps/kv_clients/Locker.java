// SPDX-License-Identifier: Apache-2.0
import java.io.FileOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.TimeUnit;
import org.redisson.Redisson;
import org.redisson.api.RLock;
import org.redisson.client.RedisException;
import org.redisson.config.Config;

/** Redisson's lock. See README.md. */
public final class Locker {
    private Locker() {
    }

    public static void main(String[] arguments) throws IOException, InterruptedException {
        Config config = new Config().setNettyThreads(2);
        var servers = config.useSentinelServers().setMasterName("mymaster");
        for (int i = 3; i < arguments.length; i++) {
            servers.addSentinelAddress("redis://127.0.0.1:" + arguments[i]);
        }
        RLock lock = Redisson.create(config).getLock("shared");
        try (var journal = new FileOutputStream(arguments[0], true)) {
            while (true) {
                try {
                    lock.lock(Long.parseLong(arguments[2]), TimeUnit.MILLISECONDS);
                    journal.write(("+" + arguments[1] + "\n").getBytes(StandardCharsets.UTF_8));
                    Thread.sleep(5);
                    journal.write(("-" + arguments[1] + "\n").getBytes(StandardCharsets.UTF_8));
                    do { // a repeated request may have entered the lock twice
                        lock.unlock();
                    } while (lock.isHeldByCurrentThread());
                } catch (RedisException | IllegalMonitorStateException error) {
                    System.err.println(error);
                }
                Thread.sleep(20);
            }
        }
    }
}
