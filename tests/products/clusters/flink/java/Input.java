package recorder;

import java.io.Serializable;
import java.util.SplittableRandom;
import org.apache.flink.api.common.typeinfo.TypeInformation;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.api.java.tuple.Tuple3;

/** The input records. A record consists of its ID, a running sum and padding; its key follows from the ID. */
record Input(long firstNs, long everyNs, int records, int partitions, int keys, long seed, String padding)
        implements Serializable {
    static final TypeInformation<Tuple3<Integer, Integer, String>> TYPE =
            Types.TUPLE(Types.INT, Types.INT, Types.STRING);

    static Input of(Spec job) {
        Spec spec = job.section("input");
        return new Input(
                spec.number("first.ns"),
                spec.number("every.ns"),
                spec.integer("records"),
                spec.integer("partitions"),
                spec.integer("keys"),
                new SplittableRandom(spec.number("seed")).nextLong(),
                "x".repeat(spec.integer("padding")));
    }

    Tuple3<Integer, Integer, String> create(int id) {
        return Tuple3.of(id, 1, padding);
    }

    int key(int id) {
        return new SplittableRandom(seed + id).nextInt(keys);
    }

    /** Returns the milliseconds until a record exists, in a run that started at {@code startMs}. */
    long millisUntil(int id, long startMs) {
        return startMs + (firstNs + id * everyNs) / 1_000_000 - System.currentTimeMillis();
    }
}
