import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ThreadLocalRandom;
import org.apache.zookeeper.KeeperException.Code;
import org.apache.zookeeper.Watcher.Event.KeeperState;
import org.apache.zookeeper.ZooKeeper;

/** Kills three servers in turn, and prints how long Java clients take to react, in milliseconds. */
public final class Reconnects {
    private static final int CLIENTS = 240;
    private static final int SESSION_TIMEOUT_MS = 12_000;
    private static final List<Long> TIMES = new CopyOnWriteArrayList<>();
    private static volatile KeeperState awaited;
    private static volatile long killed;

    private Reconnects() {
    }

    /** The arguments are the connect string, and the process IDs of the two followers and the leader. */
    public static void main(String[] args) throws Exception {
        List<ZooKeeper> clients = new ArrayList<>();
        for (int i = 0; i < CLIENTS; i++) {
            clients.add(new ZooKeeper(args[0], SESSION_TIMEOUT_MS, event -> {
                if (event.getState() == awaited) {
                    TIMES.add(System.nanoTime() - killed);
                }
            }));
            Thread.sleep(10);
        }
        Thread.sleep(3000);
        kill(args[1], KeeperState.SyncConnected);
        report("reconnect", 3000);

        kill(args[2], null);
        Thread.sleep(6000);
        for (ZooKeeper client : clients) {
            Thread.sleep(ThreadLocalRandom.current().nextLong(30));
            long called = System.nanoTime();
            client.getData("/", false, (code, path, context, data, stat) -> {
                if (code == Code.CONNECTIONLOSS.intValue()) {
                    TIMES.add(System.nanoTime() - called);
                }
            }, null);
        }
        report("connection-loss", 3000);

        kill(args[3], KeeperState.Expired);
        report("client-expiry", 20_000);
    }

    private static void kill(String pid, KeeperState next) {
        awaited = next;
        killed = System.nanoTime();
        ProcessHandle.of(Long.parseLong(pid)).orElseThrow().destroyForcibly();
    }

    private static void report(String name, long waitMs) throws InterruptedException {
        Thread.sleep(waitMs);
        System.out.println(name + String.join("", TIMES.stream().map(ns -> " " + ns / 1_000_000).toList()));
        TIMES.clear();
    }
}
