import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.Reader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Properties;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Collectors;
import kafka.tools.StorageTool;

/** Executes the recorder's commands. Each command and each reply is a line of tab-separated words. */
public final class Agent {
    private final String bootstrap;
    private final List<Application> applications = new CopyOnWriteArrayList<>();
    private Operator operator;

    private Agent(String bootstrap) {
        this.bootstrap = bootstrap;
    }

    /** The only argument is the cluster's {@code bootstrap.servers}. */
    public static void main(String[] arguments) throws IOException {
        Agent agent = new Agent(arguments[0]);
        Runtime.getRuntime().addShutdownHook(new Thread(() -> agent.applications.forEach(Application::stop)));
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            List<String> words = List.of(line.split("\t"));
            try {
                List<?> reply = agent.execute(words.get(0), words.subList(1, words.size()));
                System.out.println(reply.stream().map(word -> "\t" + word).collect(Collectors.joining("", "ok", "")));
            } catch (Exception error) {
                error.printStackTrace();
                System.out.println("error\t" + rootCause(error).toString().replace('\n', ' '));
            }
        }
        System.exit(0);
    }

    private List<?> execute(String command, List<String> words) throws Exception {
        switch (command) {
            case "format" -> format(words);
            case "define" -> operator().define(words.get(0), lists(words.get(1)), words.subList(2, words.size()));
            case "create" -> operator().createDefinedTopics();
            case "grow" -> operator().grow(words.get(0), Integer.parseInt(words.get(1)), lists(words.get(2)));
            case "reassign" -> operator().reassign(
                words.get(0), list(words.get(1)), list(words.get(2)), Long.parseLong(words.get(3)));
            case "unthrottle" -> operator().unthrottle(words.get(0));
            case "warm" -> WarmUp.run(bootstrap, Integer.parseInt(words.get(0)));
            case "produce" -> start(new Source(load(words.get(0)), load(words.get(1))));
            case "consume" -> start(new Sink(load(words.get(0)), load(words.get(1))));
            default -> {
                return query(command, words);
            }
        }
        return List.of();
    }

    private List<?> query(String command, List<String> words) throws Exception {
        return switch (command) {
            case "in-sync" -> List.of(operator().areInSync(list(words.get(0))));
            case "placed-on" -> operator().partitionsOn(words.get(0), list(words.get(1)));
            case "read-log" -> LogReader.read(Path.of(words.get(0)));
            default -> throw new IllegalArgumentException("unknown command " + command);
        };
    }

    private Operator operator() {
        if (operator == null) {
            operator = new Operator(bootstrap);
        }
        return operator;
    }

    private void start(Application application) {
        applications.add(application);
        application.start();
    }

    private static void format(List<String> options) {
        List<String> arguments = new ArrayList<>(List.of("format"));
        arguments.addAll(options);
        if (StorageTool.execute(arguments.toArray(String[]::new), System.err) != 0) {
            throw new IllegalStateException("the storage tool failed");
        }
    }

    private static Properties load(String path) throws IOException {
        Properties properties = new Properties();
        try (Reader reader = Files.newBufferedReader(Path.of(path))) {
            properties.load(reader);
        }
        return properties;
    }

    private static List<Integer> list(String text) {
        return Arrays.stream(text.split(",")).map(Integer::valueOf).toList();
    }

    private static List<List<Integer>> lists(String text) {
        return Arrays.stream(text.split(" ")).map(Agent::list).toList();
    }

    static Throwable rootCause(Throwable error) {
        return error.getCause() == null ? error : rootCause(error.getCause());
    }
}
