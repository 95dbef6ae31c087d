import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.function.Consumer;
import org.apache.zookeeper.WatchedEvent;
import org.apache.zookeeper.Watcher.Event.KeeperState;
import org.apache.zookeeper.ZooKeeper;

/** A ZooKeeper handle that is replaced as soon as its session expires. */
final class Session {
    private final ClientLog log;
    private final Consumer<KeeperState> listener;
    private ZooKeeper handle;
    private boolean isConnected;

    Session(ClientLog log, Consumer<KeeperState> listener) {
        this.log = log;
        this.listener = listener;
    }

    /** With `close_on_stop`, SIGTERM runs `first` and then closes the session. */
    void closeOnStop(Runnable first) {
        if (Boolean.getBoolean("closeOnStop")) {
            Runtime.getRuntime().addShutdownHook(new Thread(() -> {
                first.run();
                try {
                    handle().close();
                } catch (InterruptedException error) {
                    Thread.currentThread().interrupt();
                }
            }));
        }
    }

    synchronized void open() {
        try {
            handle = new ZooKeeper(System.getProperty("servers"), Integer.getInteger("sessionTimeout"), this::process);
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
    }

    synchronized ZooKeeper handle() {
        return handle;
    }

    private synchronized void process(WatchedEvent event) {
        KeeperState state = event.getState();
        if (state != KeeperState.Closed && isConnected != (state == KeeperState.SyncConnected)) {
            isConnected = !isConnected;
            log.note(isConnected ? "connected" : "disconnected");
        }
        listener.accept(state);
        if (state == KeeperState.Expired) {
            log.note("expired");
            open();
        }
    }
}
