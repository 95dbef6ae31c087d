import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.CompletableFuture;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.KeeperException.Code;
import org.apache.zookeeper.ZooKeeper;

/** Runs a client's calls through the asynchronous API, with one znode per key. It never retries a call. */
final class KeyValueClient {
    private final CallDriver driver;
    private final Session session;

    KeyValueClient(String name) throws IOException {
        driver = new CallDriver(name + ".plan", name + "-calls.log");
        session = new Session(driver, state -> { });
        session.closeOnStop(() -> { });
    }

    static String path(int key) {
        return "/key" + key;
    }

    void start(long zero, long from) {
        // The session logs its events only after the driver has started the clock.
        synchronized (session) {
            session.open();
            driver.start(zero, from, this::call);
        }
    }

    private CompletableFuture<Void> call(CallDriver.Call call) {
        CompletableFuture<Void> result = new CompletableFuture<>();
        ZooKeeper handle = session.handle();
        String key = path(call.key());
        if (call.kind().equals("put")) {
            byte[] value = Long.toString(call.serial()).getBytes(StandardCharsets.UTF_8);
            handle.setData(key, value, -1, (code, path, context, stat) -> complete(result, code), null);
            return result;
        }
        if (System.getProperty("reads").equals("sync")) {
            handle.sync(key, (code, path, context) -> { }, null);
        }
        handle.getData(key, false, (code, path, context, data, stat) -> complete(result, code), null);
        return result;
    }

    private static void complete(CompletableFuture<Void> result, int code) {
        if (code == Code.OK.intValue()) {
            result.complete(null);
        } else {
            result.completeExceptionally(KeeperException.create(Code.get(code)));
        }
    }
}
