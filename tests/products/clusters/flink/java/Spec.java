package recorder;

import java.io.IOException;
import java.io.Reader;
import java.io.Serializable;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.Properties;

/** A section of a job's properties file, which the recorder writes into the job's folder. */
record Spec(String folder, HashMap<String, String> values) implements Serializable {
    private static final long START_POLL_MS = 10;

    static Spec read(String folder) throws IOException {
        Properties properties = new Properties();
        try (Reader reader = Files.newBufferedReader(Path.of(folder, "job.properties"))) {
            properties.load(reader);
        }
        HashMap<String, String> values = new HashMap<>();
        properties.stringPropertyNames().forEach(key -> values.put(key, properties.getProperty(key)));
        return new Spec(folder, values);
    }

    /** Returns the keys below a prefix, without it. */
    Spec section(String name) {
        HashMap<String, String> section = new HashMap<>();
        for (Map.Entry<String, String> entry : values.entrySet()) {
            if (entry.getKey().startsWith(name + ".")) {
                section.put(entry.getKey().substring(name.length() + 1), entry.getValue());
            }
        }
        return new Spec(folder, section);
    }

    boolean has(String key) {
        return values.containsKey(key);
    }

    String text(String key) {
        if (!has(key)) {
            throw new IllegalArgumentException("missing job property: " + key);
        }
        return values.get(key);
    }

    long number(String key) {
        return Long.parseLong(text(key));
    }

    int integer(String key) {
        return Integer.parseInt(text(key));
    }

    long[] numbers(String key) {
        return Arrays.stream(text(key).split(",")).filter(n -> !n.isEmpty()).mapToLong(Long::parseLong).toArray();
    }

    Properties properties() {
        Properties properties = new Properties();
        properties.putAll(values);
        return properties;
    }

    /** Waits until the run has started, and returns that time in milliseconds since the epoch. */
    long awaitStart() throws IOException, InterruptedException {
        Path signal = Path.of(folder, "start");
        while (!Files.exists(signal)) {
            Thread.sleep(START_POLL_MS);
        }
        return Long.parseLong(Files.readString(signal));
    }
}
