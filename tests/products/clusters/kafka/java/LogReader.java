import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.apache.kafka.common.record.MemoryRecords;
import org.apache.kafka.common.record.RecordBatch;

/** Reads a partition from a stopped broker's disk, which works even if the run ends in an outage. */
final class LogReader {
    private static final String SUFFIX = ".log";

    private LogReader() {
    }

    /** Returns the first segment's base offset, and then the ID and the offset of each record. */
    static List<Long> read(Path folder) throws IOException {
        List<Path> segments;
        try (Stream<Path> files = Files.list(folder)) {
            segments = files.filter(file -> file.toString().endsWith(SUFFIX)).sorted().toList();
        }
        List<Long> numbers = new ArrayList<>();
        numbers.add(Long.valueOf(segments.get(0).getFileName().toString().replace(SUFFIX, "")));
        for (Path segment : segments) {
            ByteBuffer bytes = ByteBuffer.wrap(Files.readAllBytes(segment));
            for (RecordBatch batch : MemoryRecords.readableRecords(bytes).batches()) {
                if (!batch.isControlBatch()) {
                    batch.forEach(each -> numbers.addAll(List.of((long) each.value().getInt(), each.offset())));
                }
            }
        }
        return numbers;
    }
}
