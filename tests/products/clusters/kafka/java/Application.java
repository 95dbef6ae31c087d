import java.io.IOException;
import java.util.Properties;

/** A thread that uses one Kafka client. */
abstract class Application {
    protected final EventLog events;
    private final Properties options;
    private final Thread thread = new Thread(this::runAndReport);

    Application(Properties options) throws IOException {
        this.options = options;
        this.events = new EventLog(options.getProperty("events"), Long.parseLong(options.getProperty("zero_ns")));
    }

    /** Runs until {@link #requestStop}, and then closes the client. */
    protected abstract void run() throws InterruptedException;

    protected abstract void requestStop();

    protected final long option(String name) {
        return Long.parseLong(options.getProperty(name));
    }

    final void start() {
        events.write("started");
        thread.start();
    }

    /** Shuts down gracefully, as on SIGTERM. */
    final void stop() {
        requestStop();
        try {
            thread.join();
        } catch (InterruptedException error) {
            Thread.currentThread().interrupt();
        }
    }

    private void runAndReport() {
        try {
            run();
        } catch (RuntimeException | InterruptedException error) {
            error.printStackTrace();
            events.error(error);
        }
    }
}
