import java.io.FileOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.locks.LockSupport;

/** A client's events, one per line, timed in nanoseconds since the start of the run. */
final class EventLog {
    private final OutputStream file;
    private final long zero;

    /** The file is unbuffered, so that SIGKILL loses nothing. */
    EventLog(String path, long zero) throws IOException {
        this.file = new FileOutputStream(path);
        this.zero = zero;
    }

    /** On Linux, all processes share this clock. */
    long now() {
        return System.nanoTime() - zero;
    }

    void sleepUntil(long time) {
        while (now() < time) {
            LockSupport.parkNanos(time - now());
        }
    }

    synchronized void write(Object... words) {
        StringBuilder line = new StringBuilder().append(now());
        for (Object word : words) {
            line.append(' ').append(word);
        }
        try {
            file.write(line.append('\n').toString().getBytes(StandardCharsets.UTF_8));
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
    }

    void error(Throwable error) {
        write("error", Agent.rootCause(error).getClass().getSimpleName());
    }
}
