import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BiConsumer;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.ZooDefs.Ids;
import org.apache.zookeeper.ZooKeeper;

/** Runs the clients and contenders that the arguments name. The recorder's commands come on standard input. */
final class Clients {
    private static final int WARM_UP_CALLS = 50;

    public static void main(String[] names) throws Exception {
        List<BiConsumer<Long, Long>> starters = new ArrayList<>();
        for (String name : names) {
            starters.add(starter(name));
        }
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            String[] words = line.split(" ");
            long number = Long.parseLong(words[1]);
            if (words[0].equals("prepare")) {
                prepare((int) number);
                System.out.println("ready");
            } else {
                long from = words[0].equals("restart") ? System.nanoTime() - number : 0;
                starters.forEach(starter -> starter.accept(number, from));
            }
        }
    }

    /** Returns a function of time zero and the node's start time. A client without a plan only keeps a session. */
    private static BiConsumer<Long, Long> starter(String name) throws IOException {
        if (name.startsWith("contender")) {
            return new Contender(name)::start;
        } else if (Files.exists(Path.of(name + ".plan"))) {
            return new KeyValueClient(name)::start;
        }
        ClientLog log = new ClientLog(name + "-calls.log");
        Session session = new Session(log, state -> { });
        session.closeOnStop(() -> { });
        return (zero, from) -> {
            log.startClock(zero, from);
            session.open();
        };
    }

    /** Creates the znodes unless they exist, and loads the client's classes. */
    private static void prepare(int keys) throws Exception {
        ZooKeeper handle = new ZooKeeper(System.getProperty("servers"), 30_000, event -> { });
        for (int key = -1; key < keys; key++) {
            handle.create(key < 0 ? Contender.LOCK : KeyValueClient.path(key), null, Ids.OPEN_ACL_UNSAFE,
                CreateMode.PERSISTENT, (code, path, context, name) -> { }, null);
        }
        for (int call = 0; call < WARM_UP_CALLS; call++) {
            handle.setData(Contender.LOCK, null, -1, (code, path, context, stat) -> { }, null);
        }
        handle.getData(keys > 0 ? KeyValueClient.path(keys - 1) : Contender.LOCK, false, null);
        handle.close();
    }
}
