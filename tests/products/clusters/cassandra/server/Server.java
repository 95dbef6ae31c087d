import java.io.BufferedReader;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.lang.reflect.Method;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import org.apache.cassandra.config.DatabaseDescriptor;
import org.apache.cassandra.cql3.CQLStatement;
import org.apache.cassandra.cql3.QueryEvents;
import org.apache.cassandra.cql3.QueryOptions;
import org.apache.cassandra.exceptions.CasWriteUnknownResultException;
import org.apache.cassandra.exceptions.RequestTimeoutException;
import org.apache.cassandra.gms.EndpointState;
import org.apache.cassandra.gms.Gossiper;
import org.apache.cassandra.gms.IEndpointStateChangeSubscriber;
import org.apache.cassandra.gms.VersionedValue;
import org.apache.cassandra.locator.DynamicEndpointSnitch;
import org.apache.cassandra.locator.InetAddressAndPort;
import org.apache.cassandra.metrics.HintsServiceMetrics;
import org.apache.cassandra.metrics.StorageMetrics;
import org.apache.cassandra.service.CassandraDaemon;
import org.apache.cassandra.service.QueryState;

/** Runs Cassandra with listeners, which append lines of `TIME KIND SUBJECT AMOUNT` to the file in the argument. */
final class Server implements IEndpointStateChangeSubscriber, QueryEvents.Listener {
    private final PrintStream log;
    private final Set<InetAddressAndPort> live = ConcurrentHashMap.newKeySet();

    private Server(String file) throws IOException {
        log = new PrintStream(new FileOutputStream(file, true));
    }

    public static void main(String[] arguments) throws Exception {
        Server server = new Server(arguments[0]);
        DatabaseDescriptor.daemonInitialization();
        Gossiper.instance.register(server);
        QueryEvents.instance.registerListener(server);
        server.watch("gossiping", () -> Gossiper.instance.isEnabled() ? 1 : 0);
        server.watch("hints_stored", StorageMetrics.totalHints::getCount);
        server.watch("hints_delivered", HintsServiceMetrics.hintsSucceeded::getCount);
        CassandraDaemon.main(new String[0]);
        server.write("ready", "-", 1);
        // A line of input ends the warm-up, whose latencies must not steer the scenario's reads.
        new BufferedReader(new InputStreamReader(System.in)).readLine();
        if (DatabaseDescriptor.getEndpointSnitch() instanceof DynamicEndpointSnitch snitch) {
            Method reset = DynamicEndpointSnitch.class.getDeclaredMethod("reset");
            reset.setAccessible(true);
            reset.invoke(snitch);
        }
        System.out.println("ok");
    }

    @Override
    public void onAlive(InetAddressAndPort peer, EndpointState state) {
        live.add(peer);
        write("up", peer.getHostAddress(false), 1);
    }

    /** The amount is the time in milliseconds since the last heartbeat. */
    @Override
    public void onDead(InetAddressAndPort peer, EndpointState state) {
        if (live.remove(peer)) {
            String kind = VersionedValue.SHUTDOWN.equals(state.getStatus()) ? "shutdown" : "convicted";
            write(kind, peer.getHostAddress(false), (System.nanoTime() - state.getUpdateTimestamp()) / 1_000_000);
        }
    }

    /** Cassandra's own counters of timeouts do not distinguish tables. */
    @Override
    public void executeFailure(
            CQLStatement statement, String query, QueryOptions options, QueryState state, Exception cause) {
        if (cause instanceof RequestTimeoutException || cause instanceof CasWriteUnknownResultException) {
            write("timeouts", statement.getAuditLogContext().scope, 1);
        }
    }

    /** Logs each increase of a counter. */
    private void watch(String kind, LongSupplier counter) {
        AtomicLong last = new AtomicLong();
        Executors.newSingleThreadScheduledExecutor().scheduleWithFixedDelay(() -> {
            long count = counter.getAsLong();
            long increase = count - last.getAndSet(count);
            if (increase > 0) {
                write(kind, "-", increase);
            }
        }, 0, 100, TimeUnit.MILLISECONDS);
    }

    private synchronized void write(String kind, String subject, long amount) {
        log.print(System.nanoTime() + " " + kind + " " + subject + " " + amount + "\n");
    }
}
