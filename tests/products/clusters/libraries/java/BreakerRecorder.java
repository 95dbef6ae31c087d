import io.github.resilience4j.circuitbreaker.CircuitBreaker;
import io.github.resilience4j.circuitbreaker.CircuitBreakerConfig;
import io.github.resilience4j.circuitbreaker.CircuitBreakerConfig.SlidingWindowType;
import java.io.IOException;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.util.Comparator;
import java.util.Locale;
import java.util.PriorityQueue;
import java.util.Random;
import java.util.StringJoiner;
import java.util.concurrent.TimeUnit;

/** Drives Resilience4j's circuit breaker with random overlapping calls, on a simulated clock. */
public final class BreakerRecorder {
    private static final int CASES = 40;

    private final Random random;
    private final CircuitBreakerConfig.Builder builder = CircuitBreakerConfig.custom();
    private final StringJoiner settings = new StringJoiner(",", "{", "}");
    private final ManualClock clock = new ManualClock();

    /** A clock that the recorder advances. */
    private static final class ManualClock extends Clock {
        private long now;

        @Override
        public Instant instant() {
            return Instant.ofEpochMilli(now);
        }

        @Override
        public ZoneId getZone() {
            return ZoneOffset.UTC;
        }

        @Override
        public Clock withZone(ZoneId zone) {
            return this;
        }
    }

    /** A permitted call that has not ended. */
    private record Call(long end, int number, long duration, boolean fails) { }

    private BreakerRecorder(int seed) {
        random = new Random(new Random(seed).nextLong());
    }

    public static void main(String[] arguments) {
        for (int seed = 0; seed < CASES; seed++) {
            BreakerRecorder recorder = new BreakerRecorder(seed);
            if (seed == 0) {
                // Only one threshold is set, so this case checks the library's other defaults.
                recorder.builder.slowCallRateThreshold(recorder.number("slow_call_rate_threshold", 50));
                recorder.record(1500, 10_000, 30_000);
            } else {
                recorder.configure();
                recorder.record(200, 100, 100);
            }
        }
    }

    private int number(String name, int... choices) {
        int value = choices[random.nextInt(choices.length)];
        settings.add("\"" + name + "\":" + value);
        return value;
    }

    private Duration millis(String name, int... choices) {
        int value = choices[random.nextInt(choices.length)];
        settings.add("\"" + name + "\":\"" + value + "ms\"");
        return Duration.ofMillis(value);
    }

    private void configure() {
        SlidingWindowType type = random.nextBoolean() ? SlidingWindowType.TIME_BASED : SlidingWindowType.COUNT_BASED;
        settings.add("\"sliding_window_type\":\"" + type.name().toLowerCase(Locale.ROOT) + "\"");
        builder.slidingWindowType(type)
            .slidingWindowSize(number("sliding_window_size", 2, 3, 5, 10, 20))
            .minimumNumberOfCalls(number("minimum_number_of_calls", 1, 3, 5, 8, 12))
            .failureRateThreshold(number("failure_rate_threshold", 20, 50, 50, 75, 100))
            .permittedNumberOfCallsInHalfOpenState(number("permitted_number_of_calls_in_half_open_state", 1, 3, 10))
            .waitDurationInOpenState(millis("wait_duration_in_open_state", 100, 500, 1000))
            .slowCallDurationThreshold(millis("slow_call_duration_threshold", 200, 400));
        if (random.nextInt(4) > 0) {
            builder.slowCallRateThreshold(number("slow_call_rate_threshold", 25, 50, 80));
        }
    }

    /** Prints one case. Times are multiples of the two steps, so that many are exactly on a threshold. */
    private void record(int calls, int arrivalStep, int durationStep) {
        CircuitBreaker breaker = CircuitBreaker.of("recorded", builder.clock(clock).build());
        PriorityQueue<Call> running =
            new PriorityQueue<>(Comparator.comparingLong(Call::end).thenComparingInt(Call::number));
        StringBuilder line = new StringBuilder(settings.toString());
        long arrival = 0;
        int failurePercent = 0;
        int longest = 1;
        for (int number = 0; number < calls; number++) {
            if (number % (calls / 8) == 0) {
                failurePercent = new int[] {0, 0, 10, 40, 90}[random.nextInt(5)];
                longest = new int[] {2, 3, 6, 12}[random.nextInt(4)];
            }
            arrival += (long) arrivalStep * (random.nextInt(40) == 0 ? 30 : random.nextInt(4));
            while (!running.isEmpty() && running.peek().end() <= arrival) {
                end(breaker, running.poll(), line);
            }
            long duration = (long) durationStep * random.nextInt(longest + 1);
            Call call = new Call(arrival + duration, number, duration, random.nextInt(100) < failurePercent);
            clock.now = arrival;
            boolean isPermitted = breaker.tryAcquirePermission();
            if (isPermitted) {
                running.add(call);
            }
            append(breaker, isPermitted ? "+" : "-", line);
        }
        System.out.println(line);
    }

    private void end(CircuitBreaker breaker, Call call, StringBuilder line) {
        clock.now = call.end();
        if (call.fails()) {
            breaker.onError(call.duration(), TimeUnit.MILLISECONDS, new IOException());
        } else {
            breaker.onSuccess(call.duration(), TimeUnit.MILLISECONDS);
        }
        append(breaker, (call.fails() ? "f" : "s") + call.duration(), line);
    }

    private void append(CircuitBreaker breaker, String event, StringBuilder line) {
        line.append(' ').append(clock.now).append(':').append(event).append(':');
        line.append(breaker.getState().name().charAt(0));
    }
}
