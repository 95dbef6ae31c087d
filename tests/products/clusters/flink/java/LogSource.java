package recorder;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.PriorityQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.apache.flink.api.connector.source.Boundedness;
import org.apache.flink.api.connector.source.ReaderOutput;
import org.apache.flink.api.connector.source.Source;
import org.apache.flink.api.connector.source.SourceReader;
import org.apache.flink.api.connector.source.SourceReaderContext;
import org.apache.flink.api.connector.source.SourceSplit;
import org.apache.flink.api.connector.source.SplitEnumerator;
import org.apache.flink.api.connector.source.SplitEnumeratorContext;
import org.apache.flink.api.java.tuple.Tuple3;
import org.apache.flink.core.io.InputStatus;
import org.apache.flink.core.io.SimpleVersionedSerializer;

/** A replayable log that grows at a constant rate. Record {@code i} is in partition {@code i % partitions}. */
final class LogSource implements Source<Tuple3<Integer, Integer, String>, LogSource.Position, LogSource.Position> {
    private static final long serialVersionUID = 1;

    private final Spec job;

    LogSource(Spec job) {
        this.job = job;
    }

    @Override
    public Boundedness getBoundedness() {
        return Boundedness.CONTINUOUS_UNBOUNDED;
    }

    @Override
    public SourceReader<Tuple3<Integer, Integer, String>, Position> createReader(SourceReaderContext context)
            throws IOException, InterruptedException {
        return new Reader(context, Input.of(job), job.awaitStart());
    }

    @Override
    public SplitEnumerator<Position, Position> createEnumerator(SplitEnumeratorContext<Position> context) {
        return new Enumerator();
    }

    @Override
    public SplitEnumerator<Position, Position> restoreEnumerator(
            SplitEnumeratorContext<Position> context, Position unused) {
        return new Enumerator();
    }

    @Override
    public SimpleVersionedSerializer<Position> getSplitSerializer() {
        return new Serializer();
    }

    @Override
    public SimpleVersionedSerializer<Position> getEnumeratorCheckpointSerializer() {
        return new Serializer();
    }

    /** A partition and the ID of its next record. */
    record Position(int partition, int next) implements SourceSplit {
        @Override
        public String splitId() {
            return Integer.toString(partition);
        }
    }

    private static final class Serializer implements SimpleVersionedSerializer<Position> {
        @Override
        public int getVersion() {
            return 1;
        }

        @Override
        public byte[] serialize(Position position) {
            return ByteBuffer.allocate(2 * Integer.BYTES).putInt(position.partition()).putInt(position.next()).array();
        }

        @Override
        public Position deserialize(int version, byte[] bytes) {
            ByteBuffer buffer = ByteBuffer.wrap(bytes);
            return new Position(buffer.getInt(), buffer.getInt());
        }
    }

    /** Has no work and no state, because each reader selects its own partitions. */
    private static final class Enumerator implements SplitEnumerator<Position, Position> {
        @Override
        public void start() {}

        @Override
        public void handleSplitRequest(int subtask, String host) {}

        @Override
        public void addSplitsBack(List<Position> positions, int subtask) {}

        @Override
        public void addReader(int subtask) {}

        @Override
        public Position snapshotState(long checkpoint) {
            return new Position(0, 0);
        }

        @Override
        public void close() {}
    }

    private static final class Reader implements SourceReader<Tuple3<Integer, Integer, String>, Position> {
        private final PriorityQueue<Position> positions = new PriorityQueue<>((a, b) -> a.next() - b.next());
        private final SourceReaderContext context;
        private final Input input;
        private final long startMs;
        private long waitMs;

        Reader(SourceReaderContext context, Input input, long startMs) {
            this.context = context;
            this.input = input;
            this.startMs = startMs;
        }

        @Override
        public void addSplits(List<Position> restored) {
            positions.addAll(restored);
        }

        @Override
        public void start() {
            if (positions.isEmpty()) {
                int step = context.currentParallelism();
                for (int partition = context.getIndexOfSubtask(); partition < input.partitions(); partition += step) {
                    positions.add(new Position(partition, partition));
                }
            }
        }

        @Override
        public InputStatus pollNext(ReaderOutput<Tuple3<Integer, Integer, String>> output) {
            Position oldest = positions.peek();
            if (oldest == null || oldest.next() >= input.records()) {
                return InputStatus.END_OF_INPUT;
            }
            waitMs = input.millisUntil(oldest.next(), startMs);
            if (waitMs > 0) {
                return InputStatus.NOTHING_AVAILABLE;
            }
            output.collect(input.create(oldest.next()));
            positions.remove();
            positions.add(new Position(oldest.partition(), oldest.next() + input.partitions()));
            return InputStatus.MORE_AVAILABLE;
        }

        @Override
        public CompletableFuture<Void> isAvailable() {
            return new CompletableFuture<Void>().completeOnTimeout(null, waitMs, TimeUnit.MILLISECONDS);
        }

        @Override
        public List<Position> snapshotState(long checkpoint) {
            return new ArrayList<>(positions);
        }

        @Override
        public void notifyNoMoreSplits() {}

        @Override
        public void close() {}
    }
}
