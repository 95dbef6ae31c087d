import java.io.IOException;
import java.io.Reader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Properties;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicLong;

/** Makes one client's calls as `calls.py` planned them, and logs them. */
final class CallDriver extends ClientLog {
    /** The serial is unique among the scenario's clients, and above 0. */
    record Call(long serial, String kind, int key) {}

    /** Starts a call without blocking. The result is logged as text, unless it is null. */
    interface Operation {
        CompletionStage<?> start(Call call) throws Exception;
    }

    /** An operation of a synchronous client. */
    interface BlockingOperation {
        Object run(Call call) throws Exception;
    }

    private final Properties plan = new Properties();
    private final Random random;
    private final String[] kinds;
    private final double[] weights;

    CallDriver(String planFile, String logFile) throws IOException {
        super(logFile);
        try (Reader reader = Files.newBufferedReader(Path.of(planFile))) {
            plan.load(reader);
        }
        random = new Random(number("seed"));
        kinds = words("kinds");
        weights = Arrays.stream(words("weights")).mapToDouble(Double::parseDouble).toArray();
    }

    /** The executor decides how many calls run at once. The time in its queue is part of the latency. */
    static Operation blocking(Executor executor, BlockingOperation operation) {
        return call -> CompletableFuture.supplyAsync(() -> {
            try {
                return operation.run(call);
            } catch (Exception error) {
                throw new CompletionException(error);
            }
        }, executor);
    }

    /** Starts the workload in the background, and skips the arrivals before `from`, which is 0 except at a restart. */
    void start(long zeroNanoTime, long from, Operation operation) {
        startClock(zeroNanoTime, from);
        background(() -> arrive(from, operation));
        AtomicLong count = new AtomicLong();
        for (int user = 0; user < number("users"); user++) {
            background(() -> thinkAndCall(count, operation));
        }
    }

    /** An open-loop call counts from its arrival, even if the process was frozen then. */
    private void arrive(long from, Operation operation) {
        String[] arrivals = words("arrivals");
        for (int index = 0; index < arrivals.length; index++) {
            long at = Long.parseLong(arrivals[index]);
            if (at >= from) {
                sleepUntil(at);
                call(index, at, operation);
            }
        }
    }

    private void thinkAndCall(AtomicLong count, Operation operation) {
        for (long at = number("start") + number("think"); at < number("stop"); at = now() + number("think")) {
            sleepUntil(at);
            call(count.getAndIncrement(), at, operation).toCompletableFuture().join();
        }
    }

    private CompletionStage<Void> call(long index, long at, Operation operation) {
        Call call = new Call(number("first") + index * number("stride"), kind(), random.nextInt((int) number("keys")));
        write(at, "call", call.serial(), call.kind(), call.key());
        CompletionStage<?> result;
        try {
            result = operation.start(call);
        } catch (Exception error) {
            result = CompletableFuture.failedFuture(error);
        }
        return result.handle((value, error) -> {
            if (error == null) {
                write(now(), "ok", call.serial(), value == null ? "" : value);
            } else {
                write(now(), "failed", call.serial(), unwrap(error).getClass().getSimpleName());
            }
            return null;
        });
    }

    private String kind() {
        double point = random.nextDouble() * Arrays.stream(weights).sum();
        int index = 0;
        while (index < kinds.length - 1 && point >= weights[index]) {
            point -= weights[index++];
        }
        return kinds[index];
    }

    private static Throwable unwrap(Throwable error) {
        boolean isWrapper = error instanceof CompletionException || error instanceof ExecutionException;
        return isWrapper && error.getCause() != null ? unwrap(error.getCause()) : error;
    }

    private static void background(Runnable task) {
        Thread thread = new Thread(task);
        thread.setDaemon(true);
        thread.start();
    }

    private long number(String key) {
        return Long.parseLong(plan.getProperty(key));
    }

    private String[] words(String key) {
        return plan.getProperty(key).isEmpty() ? new String[0] : plan.getProperty(key).split(" ");
    }
}
