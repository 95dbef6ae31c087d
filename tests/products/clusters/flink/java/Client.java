package recorder;

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;

/** Executes the recorder's commands. Each is a line with a verb and a job's folder, and has a one-line reply. */
public final class Client {
    private final Map<String, StreamExecutionEnvironment> jobs = new HashMap<>();
    private final Map<String, Endpoints> endpoints = new HashMap<>();

    private Client() {}

    public static void main(String[] arguments) {
        Client client = new Client();
        try (BufferedReader commands = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8))) {
            for (String line = commands.readLine(); line != null; line = commands.readLine()) {
                String[] words = line.split(" ", 2);
                System.out.println(client.execute(words[0], words[1]));
            }
        } catch (Exception e) {
            e.printStackTrace();
            System.exit(1);
        }
        System.exit(0);
    }

    private String execute(String verb, String folder) throws Exception {
        switch (verb) {
            case "build":
                jobs.put(folder, Jobs.build(Spec.read(folder)));
                return "";
            case "connect":
                endpoints.put(folder, new Endpoints(Spec.read(folder)));
                return "";
            case "submit":
                return jobs.remove(folder).executeAsync(Path.of(folder).getFileName().toString()).getJobID().toString();
            case "finish":
                return endpoints.remove(folder).finish();
            default:
                throw new IllegalArgumentException("unknown command: " + verb);
        }
    }
}
