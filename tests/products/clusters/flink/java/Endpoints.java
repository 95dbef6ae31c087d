package recorder;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.common.utils.Utils;

/** The two ends of a pipeline: the producer of its input and the consumer of its output. */
final class Endpoints {
    private static final long ADMIN_TIMEOUT_S = 5;

    private final Spec kafka;
    private final Input input;
    private final Admin admin;
    private final List<TopicPartition> outputs;
    private final Map<TopicPartition, Long> positions = new ConcurrentHashMap<>();
    private volatile boolean isStopped;

    /** Creates the topics, and returns when both clients are connected. */
    Endpoints(Spec job) throws ExecutionException, InterruptedException {
        kafka = job.section("kafka");
        input = Input.of(job);
        admin = Admin.create(kafka.section("admin").properties());
        outputs = IntStream.range(0, input.partitions())
                .mapToObj(partition -> new TopicPartition(kafka.text("output"), partition))
                .toList();
        admin.createTopics(List.of(topic("input"), topic("output"))).all().get();
        KafkaProducer<byte[], byte[]> producer = new KafkaProducer<>(
                kafka.section("producer").properties(), new ByteArraySerializer(), new ByteArraySerializer());
        producer.partitionsFor(kafka.text("input"));
        KafkaConsumer<byte[], byte[]> consumer = new KafkaConsumer<>(
                kafka.section("consumer").properties(), new ByteArrayDeserializer(), new ByteArrayDeserializer());
        consumer.assign(outputs);
        outputs.forEach(partition -> positions.put(partition, consumer.position(partition)));
        startThread(() -> produce(producer));
        startThread(() -> consume(consumer));
    }

    /**
     * Stops both clients, and reports what can still be delivered: whether the consumer has reached the end of the
     * output, and then each input partition's committed offset. Reports nothing if the broker does not answer.
     */
    String finish() throws ExecutionException, InterruptedException {
        try {
            Map<TopicPartition, OffsetAndMetadata> committed = admin.listConsumerGroupOffsets(kafka.text("group"))
                    .partitionsToOffsetAndMetadata()
                    .get(ADMIN_TIMEOUT_S, TimeUnit.SECONDS);
            boolean isDrained = admin
                    .listOffsets(outputs.stream().collect(Collectors.toMap(p -> p, p -> OffsetSpec.latest())))
                    .all()
                    .get(ADMIN_TIMEOUT_S, TimeUnit.SECONDS)
                    .entrySet()
                    .stream()
                    .allMatch(end -> positions.get(end.getKey()) >= end.getValue().offset());
            StringBuilder report = new StringBuilder().append(isDrained);
            for (int partition = 0; partition < input.partitions(); partition++) {
                OffsetAndMetadata offset = committed.get(new TopicPartition(kafka.text("input"), partition));
                report.append(' ').append(offset == null ? 0 : offset.offset());
            }
            return report.toString();
        } catch (TimeoutException e) {
            return "";
        } finally {
            isStopped = true;
            admin.close(Duration.ZERO);
        }
    }

    private NewTopic topic(String name) {
        return new NewTopic(kafka.text(name), input.partitions(), (short) 1);
    }

    private Void produce(KafkaProducer<byte[], byte[]> producer) throws IOException, InterruptedException {
        try (Journal sent = new Journal(kafka, "sent"); Journal acks = new Journal(kafka, "acks"); producer) {
            long startMs = kafka.awaitStart();
            for (int next = 0; next < input.records() && !isStopped; next++) {
                int id = next;
                Thread.sleep(Math.max(0, input.millisUntil(id, startMs)));
                byte[] key = Jobs.encode(input.key(id));
                int partition = Utils.toPositive(Utils.murmur2(key)) % input.partitions();
                sent.append(id, input.key(id), partition);
                producer.send(
                        new ProducerRecord<>(kafka.text("input"), partition, key, Jobs.encode(id)),
                        (metadata, error) -> acks.append(id, error == null ? metadata.offset() : -1));
            }
        }
        return null;
    }

    private Void consume(KafkaConsumer<byte[], byte[]> consumer) throws IOException {
        try (Journal results = new Journal(kafka, "results"); consumer) {
            while (!isStopped) {
                for (ConsumerRecord<byte[], byte[]> result : consumer.poll(Duration.ofMillis(200))) {
                    results.append(Jobs.decode(result.value()));
                }
                outputs.forEach(partition -> positions.put(partition, consumer.position(partition)));
            }
        }
        return null;
    }

    /** An error ends the process, because the journals would be incomplete. */
    private static void startThread(Callable<Void> task) {
        new Thread(() -> {
            try {
                task.call();
            } catch (Exception e) {
                e.printStackTrace();
                System.exit(1);
            }
        }).start();
    }
}
