import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.Producer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/** Loads the classes of the clients and of the brokers' request paths before the clock starts. */
final class WarmUp {
    private static final String TOPIC = "warm";
    private static final Duration TIMEOUT = Duration.ofMinutes(1);

    private WarmUp() {
    }

    /** Writes to the first partitions of the warm-up topic, and reads them back. */
    static void run(String bootstrap, int count) throws InterruptedException, ExecutionException {
        List<TopicPartition> partitions =
            IntStream.range(0, count).mapToObj(i -> new TopicPartition(TOPIC, i)).toList();
        Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap, "fetch.max.wait.ms", 10);
        ByteArraySerializer serializer = new ByteArraySerializer();
        try (Producer<byte[], byte[]> producer = new KafkaProducer<>(settings, serializer, serializer)) {
            for (TopicPartition partition : partitions) {
                producer.send(new ProducerRecord<>(TOPIC, partition.partition(), null, new byte[1])).get();
            }
        }
        ByteArrayDeserializer deserializer = new ByteArrayDeserializer();
        try (Consumer<byte[], byte[]> consumer = new KafkaConsumer<>(settings, deserializer, deserializer)) {
            consumer.assign(partitions);
            consumer.seekToBeginning(partitions);
            if (consumer.poll(TIMEOUT).isEmpty()) {
                throw new IllegalStateException("the warm-up records did not arrive");
            }
        }
    }
}
