import java.io.IOException;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException.Code;
import org.apache.zookeeper.WatchedEvent;
import org.apache.zookeeper.Watcher.Event.EventType;
import org.apache.zookeeper.Watcher.Event.KeeperState;
import org.apache.zookeeper.ZooDefs.Ids;

/** The lock and leader election recipes, on one thread. A write to the store is a line in the log. */
final class Contender {
    static final String LOCK = "/lock";

    private enum State { CREATING, WAITING, HOLDING, RELEASING }

    private final ScheduledExecutorService thread = Executors.newSingleThreadScheduledExecutor();
    private final boolean isElection = System.getProperty("recipe").equals("election");
    private final ClientLog log;
    private final Session session;
    private State state = State.CREATING;
    private String own;
    private Future<?> writes;
    private Future<?> release;

    Contender(String name) throws IOException {
        log = new ClientLog(name + "-calls.log");
        session = new Session(log, event -> thread.execute(() -> onSessionEvent(event)));
        session.closeOnStop(() -> CompletableFuture.runAsync(() -> enter(State.RELEASING), thread).join());
    }

    void start(long zero, long from) {
        log.startClock(zero, from);
        session.open();
    }

    private void onSessionEvent(KeeperState event) {
        if (event == KeeperState.Expired) {
            enter(State.CREATING);
        } else if (event == KeeperState.Disconnected && state == State.HOLDING && isElection) {
            enter(State.WAITING);
        } else if (event == KeeperState.SyncConnected && state == State.RELEASING) {
            delete();
        } else if (event == KeeperState.SyncConnected) {
            // An unanswered create may have succeeded, and the new server may lag.
            session.handle().sync(LOCK, (code, path, context) -> { }, null);
            list();
        }
    }

    private void enter(State next) {
        if (state == State.HOLDING) {
            log.note("released");
            writes.cancel(false);
            release.cancel(false);
        }
        state = next;
    }

    /** Continues after a response. After a lost connection, the next session event continues instead. */
    private void after(int code, Runnable next) {
        if (code == Code.OK.intValue() || code == Code.NONODE.intValue()) {
            thread.execute(next);
        }
    }

    private String prefix() {
        return Long.toHexString(session.handle().getSessionId()) + "-";
    }

    private void create() {
        enter(State.CREATING);
        session.handle().create(LOCK + "/" + prefix(), null, Ids.OPEN_ACL_UNSAFE, CreateMode.EPHEMERAL_SEQUENTIAL,
            (code, path, context, name) -> after(code, this::list), null);
    }

    private void list() {
        session.handle().getChildren(
            LOCK, false, (code, path, context, children) -> after(code, () -> contend(children)), null);
    }

    private void contend(List<String> children) {
        if (state == State.HOLDING || state == State.RELEASING) {
            return;
        }
        children.sort(Comparator.comparingLong(Contender::token));
        own = children.stream().filter(child -> child.startsWith(prefix())).findFirst().orElse(null);
        if (own == null) {
            create();
        } else if (children.indexOf(own) == 0) {
            acquire();
        } else {
            enter(State.WAITING);
            String predecessor = LOCK + "/" + children.get(children.indexOf(own) - 1);
            session.handle().getData(predecessor, this::onWatch, (code, path, context, data, stat) -> {
                if (code == Code.NONODE.intValue()) {
                    thread.execute(this::list);
                }
            }, null);
        }
    }

    private void onWatch(WatchedEvent event) {
        if (event.getType() == EventType.NodeDeleted) {
            thread.execute(this::list);
        }
    }

    private void acquire() {
        enter(State.HOLDING);
        log.note("acquired");
        writes = thread.scheduleWithFixedDelay(this::write, 0, Long.getLong("writeInterval"), TimeUnit.NANOSECONDS);
        release = thread.schedule(() -> {
            write();
            enter(State.RELEASING);
            delete();
        }, isElection ? Long.MAX_VALUE : Long.getLong("holdTime"), TimeUnit.NANOSECONDS);
    }

    private void write() {
        log.note("write", token(own));
    }

    private void delete() {
        session.handle().delete(LOCK + "/" + own, -1, (code, path, context) -> after(code, this::create), null);
    }

    private static long token(String child) {
        return Long.parseLong(child.substring(child.indexOf('-') + 1));
    }
}
