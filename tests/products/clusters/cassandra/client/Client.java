import com.datastax.oss.driver.api.core.AllNodesFailedException;
import com.datastax.oss.driver.api.core.CqlSession;
import com.datastax.oss.driver.api.core.DefaultConsistencyLevel;
import com.datastax.oss.driver.api.core.config.DriverConfigLoader;
import com.datastax.oss.driver.api.core.cql.AsyncResultSet;
import com.datastax.oss.driver.api.core.cql.BoundStatement;
import com.datastax.oss.driver.api.core.cql.PreparedStatement;
import com.datastax.oss.driver.api.core.cql.Row;
import com.datastax.oss.driver.api.core.cql.Statement;
import com.datastax.oss.driver.api.core.metadata.Node;
import com.datastax.oss.driver.api.core.servererrors.UnavailableException;
import java.io.File;
import java.net.InetSocketAddress;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Consumer;

/** One driver session, which executes the simulator's register operations on one table. */
final class Client {
    private static final Map<String, String> QUERIES = Map.of(
            "get", "SELECT v, writetime(v) FROM %s WHERE k = ?",
            "put", "UPDATE %s SET v = ? WHERE k = ?",
            "delete", "DELETE FROM %s WHERE k = ?",
            "cas", "UPDATE %s SET v = ? WHERE k = ? IF v = ?");
    /** Turns a write into a lightweight transaction that always applies. */
    private static final String ALWAYS = " IF v != -1";
    /** By table and key, the serial of the last write that any client saw succeed. A `cas` expects it. */
    private static final Map<String, Long> LAST_WRITTEN = new ConcurrentHashMap<>();

    final CqlSession session;
    private final Map<String, PreparedStatement> statements = new HashMap<>();
    private String table;
    private DefaultConsistencyLevel read;
    private DefaultConsistencyLevel write;
    private Node pinned;

    Client(String configFile) {
        session = CqlSession.builder().withConfigLoader(DriverConfigLoader.fromFile(new File(configFile))).build();
    }

    /** If `coordinator` is the address of a node, that node receives every call. */
    void prepare(String tableName, String readLevel, String writeLevel, String coordinator) {
        table = tableName;
        read = DefaultConsistencyLevel.valueOf(readLevel);
        write = DefaultConsistencyLevel.valueOf(writeLevel);
        QUERIES.forEach((kind, query) -> {
            String condition = isTransaction(kind) && !kind.equals("cas") ? ALWAYS : "";
            statements.put(kind, session.prepare(query.formatted(table) + condition));
        });
        for (Node node : session.getMetadata().getNodes().values()) {
            if (((InetSocketAddress) node.getEndPoint().resolve()).getAddress().getHostAddress().equals(coordinator)) {
                pinned = node;
            }
        }
    }

    /** A read returns the cell's timestamp, and a write whether it was applied. `notes` gets a write's timestamp. */
    CompletionStage<Object> execute(CallDriver.Call call, Consumer<Object[]> notes) {
        BoundStatement statement = bind(call).setNode(pinned);
        if (call.kind().equals("get")) {
            return send(statement.setConsistencyLevel(read)).thenApply(result -> {
                Row row = result.one();
                return row == null ? "empty" : row.getLong(1);
            });
        }
        long timestamp = session.getContext().getTimestampGenerator().next();
        // A timestamp that the coordinator assigns is no earlier than the current millisecond.
        boolean isExact = timestamp != Statement.NO_DEFAULT_TIMESTAMP && !isTransaction(call.kind());
        long earliest = isExact ? timestamp : System.currentTimeMillis() * 1000;
        notes.accept(new Object[] {"timestamp", call.serial(), earliest, isExact ? "exact" : "earliest"});
        statement = statement.setQueryTimestamp(timestamp)
                .setConsistencyLevel(write.isSerial() ? DefaultConsistencyLevel.QUORUM : write);
        if (write.isSerial() && !call.kind().equals("cas")) {
            statement = statement.setSerialConsistencyLevel(write);
        }
        return send(isTransaction(call.kind()) ? statement.setIdempotent(false) : statement).thenApply(result -> {
            LAST_WRITTEN.put(table + " " + call.key(), call.serial());
            return result.wasApplied() ? "applied" : "rejected";
        });
    }

    private boolean isTransaction(String kind) {
        return kind.equals("cas") || write.isSerial() && !kind.equals("get");
    }

    /** As in the simulator, one `cas` in four expects an empty register. */
    private BoundStatement bind(CallDriver.Call call) {
        PreparedStatement statement = statements.get(call.kind());
        return switch (call.kind()) {
            case "put" -> statement.bind(call.serial(), call.key());
            case "cas" -> statement.bind(call.serial(), call.key(),
                    ThreadLocalRandom.current().nextInt(4) == 0 ? null : LAST_WRITTEN.get(table + " " + call.key()));
            default -> statement.bind(call.key());
        };
    }

    /** Reports an Unavailable error as such, even if the driver then ran out of nodes to try. */
    private CompletionStage<AsyncResultSet> send(BoundStatement statement) {
        return session.executeAsync(statement).exceptionallyCompose(error -> CompletableFuture.failedFuture(
                error instanceof AllNodesFailedException all
                        ? all.getAllErrors().values().stream().flatMap(List::stream)
                                .filter(UnavailableException.class::isInstance).findFirst().orElse(error)
                        : error));
    }
}
