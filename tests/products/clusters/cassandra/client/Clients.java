import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;

/** Hosts all clients of a cluster. Executes tab-separated commands from its input, and exits on an error. */
final class Clients {
    private static final int WARM_UP_ROUNDS = 40;
    private static final int WARM_UP_KEYS = 8;

    private final Client admin;
    private final Map<Client, CallDriver> clients = new LinkedHashMap<>();

    private Clients(String configFile) {
        admin = new Client(configFile);
    }

    public static void main(String[] arguments) throws IOException {
        Thread.currentThread().setUncaughtExceptionHandler((thread, error) -> {
            error.printStackTrace();
            System.out.println(error);
            System.exit(1);
        });
        Clients host = new Clients(arguments[0]);
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            host.execute(line.split("\t"));
            System.out.println("ok");
        }
    }

    private void execute(String[] words) throws IOException {
        switch (words[0]) {
            case "cql" -> admin.session.execute(words[1]);
            case "await-schema" -> {
                if (!admin.session.checkSchemaAgreement()) {
                    throw new IllegalStateException("the servers disagree about the schema");
                }
            }
            case "warm" -> warmUp(words[1], words[2].split(" "));
            case "open" -> {
                Client client = new Client(words[1]);
                client.prepare(words[2], words[3], words[4], words[5]);
                clients.put(client, new CallDriver(words[6], words[7]));
            }
            case "start" -> clients.forEach((client, driver) ->
                    driver.start(Long.parseLong(words[1]), 0, call -> client.execute(call, driver::note)));
            default -> throw new IllegalArgumentException(words[0]);
        }
    }

    /** Makes the JVMs load and compile the code of these operations. */
    private void warmUp(String table, String[] kinds) {
        admin.prepare(table, "QUORUM", "QUORUM", "-");
        for (int round = 0; round < WARM_UP_ROUNDS; round++) {
            for (String kind : kinds) {
                CompletableFuture<?>[] calls = IntStream.range(0, WARM_UP_KEYS)
                        .mapToObj(key -> admin.execute(new CallDriver.Call(1, kind, key), note -> { }))
                        .map(call -> call.toCompletableFuture()).toArray(CompletableFuture<?>[]::new);
                // The scenario's timeouts can be too short for a cold server.
                CompletableFuture.allOf(calls).exceptionally(error -> null).join();
            }
        }
        admin.session.closeAsync();
    }
}
