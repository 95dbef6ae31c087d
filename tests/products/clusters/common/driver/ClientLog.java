import java.io.FileOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.locks.LockSupport;

/** The log that `calls.py` reads. Times are in nanoseconds since the start of the run. */
class ClientLog {
    private final OutputStream log;
    private volatile long zero;

    /** The file is unbuffered, so that SIGKILL loses nothing. A restarted client appends to it. */
    ClientLog(String file) throws IOException {
        log = new FileOutputStream(file, true);
    }

    /** Sets time zero, and logs that the client runs from the time `from`. */
    void startClock(long zeroNanoTime, long from) {
        zero = zeroNanoTime;
        write(from, "note", "started");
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

    /** Logs an event of the product's client. The clock must have been started. */
    void note(Object... words) {
        write(now(), "note", words);
    }

    synchronized void write(long time, String event, Object... words) {
        StringBuilder line = new StringBuilder().append(time).append(' ').append(event);
        for (Object word : words) {
            line.append(' ').append(word);
        }
        try {
            log.write(line.append('\n').toString().getBytes(StandardCharsets.UTF_8));
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
    }
}
