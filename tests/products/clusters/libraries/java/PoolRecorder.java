import com.zaxxer.hikari.HikariConfig;
import com.zaxxer.hikari.HikariDataSource;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.SQLTransientConnectionException;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.Random;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.locks.LockSupport;
import javax.sql.DataSource;

/**
 * Borrows connections from real HikariCP pools, in real time, with one thread per call. A query is a sleep, which
 * makes no progress during a stall of the database.
 *
 * <p>Calls arrive on a grid, and every timeout is half a step away from every release. Scheduling delays below half
 * a step therefore cannot change an outcome. A call that would arrive just as a connection is handed to a waiter is
 * left out, because the two threads race for it.
 */
public final class PoolRecorder {
    private static final long STEP = 250;
    private static final long LAST_ARRIVAL = 45_000;
    private static final int DEFAULT = -1;
    private static final List<Case> CASES = List.of(
        new Case(DEFAULT, DEFAULT, 2500, 5125, 37_125, 70),
        new Case(1, 625, 1000, 0, 0, 40),
        new Case(2, 1125, 1750, 0, 0, 60),
        new Case(3, 2125, 750, 10_125, 6000, 70),
        new Case(5, 625, 1750, 20_125, 2000, 80),
        new Case(4, 5125, 3000, 0, 0, 90),
        new Case(2, 0, 500, 8125, 10_000, 50));

    private static long start;

    /** Times are in milliseconds. `arrivalPercent` is the probability of a call at each step. */
    private record Case(int size, int timeout, long query, long stallAt, long stallFor, int arrivalPercent) {
        long endOfQuery(long begin) {
            long stallEnd = stallAt + stallFor;
            boolean isStalled = begin < stallEnd && begin + query > stallAt;
            return begin + query + (isStalled ? stallEnd - Math.max(begin, stallAt) : 0);
        }

        String describe() {
            String pool = "maximum_pool_size=" + size + ",connection_timeout='" + timeout + "ms'";
            return "{" + (size == DEFAULT ? "" : pool) + "} " + query + " " + stallAt + " " + stallFor;
        }
    }

    private PoolRecorder() { }

    public static void main(String[] arguments) throws InterruptedException, ExecutionException, SQLException {
        List<HikariDataSource> pools = CASES.stream().map(PoolRecorder::open).toList();
        ExecutorService threads = Executors.newCachedThreadPool();
        List<List<Future<String>>> results = new ArrayList<>();
        Random random = new Random(1);
        // The first use of a connection loads classes, which must not delay a recorded call.
        for (DataSource pool : pools) {
            pool.getConnection().close();
        }
        // The pools fill, and the threads start, before the first call.
        start = System.nanoTime() + 5_000_000_000L;
        for (int index = 0; index < CASES.size(); index++) {
            Case recorded = CASES.get(index);
            HikariDataSource pool = pools.get(index);
            Queue<Long> releases = new ConcurrentLinkedQueue<>();
            List<Future<String>> calls = new ArrayList<>();
            for (long time = 0; time <= LAST_ARRIVAL; time += STEP) {
                long arrival = time;
                if (random.nextInt(100) < recorded.arrivalPercent()) {
                    calls.add(threads.submit(() -> call(recorded, pool, releases, arrival)));
                }
            }
            results.add(calls);
        }
        for (int index = 0; index < CASES.size(); index++) {
            StringBuilder line = new StringBuilder(CASES.get(index).describe());
            for (Future<String> call : results.get(index)) {
                line.append(call.get());
            }
            System.out.println(line);
        }
        threads.shutdown();
        pools.forEach(HikariDataSource::close);
    }

    private static String call(Case recorded, HikariDataSource pool, Queue<Long> releases, long arrival)
            throws SQLException {
        sleepUntil(arrival - STEP / 4);
        boolean hasWaiters = pool.getHikariPoolMXBean().getThreadsAwaitingConnection() > 0;
        if (hasWaiters && releases.stream().anyMatch(release -> Math.abs(release - arrival) < STEP / 2 - 10)) {
            return "";
        }
        sleepUntil(arrival);
        try {
            Connection connection = pool.getConnection();
            long release = recorded.endOfQuery(now());
            releases.add(release);
            sleepUntil(release);
            connection.close();
            return " " + arrival + ":ok:" + now();
        } catch (SQLTransientConnectionException timeout) {
            return " " + arrival + ":timeout:" + now();
        }
    }

    private static long now() {
        return Math.floorDiv(System.nanoTime() - start, 1_000_000);
    }

    private static void sleepUntil(long time) {
        while (now() < time) {
            LockSupport.parkNanos(start + time * 1_000_000 - System.nanoTime());
        }
    }

    private static HikariDataSource open(Case recorded) {
        HikariConfig config = new HikariConfig();
        config.setDataSource(stub(DataSource.class));
        if (recorded.size() != DEFAULT) {
            config.setMaximumPoolSize(recorded.size());
            config.setConnectionTimeout(recorded.timeout());
        }
        return new HikariDataSource(config);
    }

    /** A JDBC object whose methods succeed and do nothing. */
    private static <T> T stub(Class<T> type) {
        ClassLoader loader = PoolRecorder.class.getClassLoader();
        return type.cast(Proxy.newProxyInstance(loader, new Class<?>[] {type}, (self, method, arguments) -> {
            Class<?> result = method.getReturnType();
            if (result == Connection.class) {
                return stub(Connection.class);
            } else if (result == boolean.class) {
                return !method.getName().equals("isClosed");
            }
            return result == int.class ? 0 : null;
        }));
    }
}
