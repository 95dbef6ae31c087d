import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.ConsumerInterceptor;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.WakeupException;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/** The consuming application: a poll loop that processes records and commits their offsets. */
final class Sink extends Application implements ConsumerRebalanceListener {
    private static final String EVENT_LOG = "recorder.event.log";
    private static final Duration POLL_TIMEOUT = Duration.ofMillis(100);

    private final Consumer<byte[], byte[]> consumer;
    private final List<String> topics;
    private final boolean commitsManually;

    /** Logs successful commits, including automatic ones. */
    public static final class CommitLogger implements ConsumerInterceptor<byte[], byte[]> {
        private EventLog log;

        @Override
        public void configure(Map<String, ?> settings) {
            log = (EventLog) settings.get(EVENT_LOG);
        }

        @Override
        public ConsumerRecords<byte[], byte[]> onConsume(ConsumerRecords<byte[], byte[]> records) {
            return records;
        }

        @Override
        public void onCommit(Map<TopicPartition, OffsetAndMetadata> offsets) {
            offsets.forEach((partition, committed) -> log.write("committed", partition, committed.offset()));
        }

        @Override
        public void close() {
        }
    }

    Sink(Properties settings, Properties options) throws IOException {
        super(options);
        this.topics = List.of(options.getProperty("topics").split(","));
        this.commitsManually = "false".equalsIgnoreCase(settings.getProperty("enable.auto.commit"));
        settings.put("interceptor.classes", CommitLogger.class.getName());
        settings.put(EVENT_LOG, events);
        this.consumer = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer());
    }

    @Override
    protected void run() {
        try {
            consumer.subscribe(topics, this);
            while (true) {
                ConsumerRecords<byte[], byte[]> records = consumer.poll(POLL_TIMEOUT);
                if (!records.isEmpty()) {
                    handle(records);
                }
            }
        } catch (WakeupException stopRequested) {
            consumer.close();
        }
    }

    @Override
    protected void requestStop() {
        consumer.wakeup();
    }

    @Override
    public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
    }

    /** The consumer also calls this for lost partitions. */
    @Override
    public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
        events.write("revoked", partitions.size());
    }

    private void handle(ConsumerRecords<byte[], byte[]> records) {
        if (!commitsManually) {
            process(records);
        } else if (option("commits_first") == 0) {
            process(records);
            commit();
        } else if (commit()) {
            process(records);
        }
    }

    private void process(ConsumerRecords<byte[], byte[]> records) {
        for (ConsumerRecord<byte[], byte[]> each : records) {
            events.sleepUntil(events.now() + option("process_time_ns"));
            int id = ByteBuffer.wrap(each.value()).getInt();
            events.write("processed", id, each.topic() + "-" + each.partition(), each.offset());
        }
    }

    /** Returns whether the commit succeeded. A request to stop takes effect at the next poll. */
    private boolean commit() {
        try {
            consumer.commitSync();
            return true;
        } catch (WakeupException stopRequested) {
            boolean isCommitted = commit();
            consumer.wakeup();
            return isCommitted;
        } catch (KafkaException error) {
            events.error(error);
            return false;
        }
    }
}
