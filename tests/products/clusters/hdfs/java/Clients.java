import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import org.apache.hadoop.hdfs.DistributedFileSystem;

/** Runs the clients that the arguments name as `WORKSPACE-CLIENT`. The recorder's commands come on standard input. */
final class Clients {
    private static final int SETUP_THREADS = 8;

    public static void main(String[] names) {
        try {
            run(names);
        } catch (Exception error) {
            error.printStackTrace();
            System.exit(1);
        }
    }

    private static void run(String[] names) throws Exception {
        Map<String, Workspace> workspaces = new HashMap<>();
        Map<CallDriver, CallDriver.Operation> clients = new HashMap<>();
        Executor threads = Executors.newCachedThreadPool();
        for (String name : names) {
            Workspace workspace = workspaces.computeIfAbsent(name.split("-")[0], Workspace::new);
            DistributedFileSystem system = workspace.connect(name);
            CallDriver driver = new CallDriver(name + ".plan", name + "-calls.log");
            clients.put(driver, CallDriver.blocking(threads, call -> workspace.call(system, call)));
        }
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            String[] words = line.split(" ");
            switch (words[0]) {
                case "create" -> workspaces.computeIfAbsent(words[1], Workspace::new)
                    .create(Executors.newFixedThreadPool(SETUP_THREADS));
                case "warm-up" -> workspaces.computeIfAbsent(words[1], Workspace::new).warmUp();
                default -> {
                    long zero = Long.parseLong(words[1]);
                    long from = words[0].equals("restart") ? System.nanoTime() - zero : 0;
                    clients.forEach((driver, operation) -> driver.start(zero, from, operation));
                }
            }
            System.out.println("done");
        }
    }
}
