import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Properties;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.Producer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.common.utils.Utils;

/** The producing application. Records arrive on schedule, and queue up while the producer blocks. */
final class Source extends Application {
    private static final Arrival END = new Arrival(0, -1, new byte[0], "", 1);

    private final Properties settings;
    private final boolean isTransactional;
    private final List<Arrival> arrivals;
    private final BlockingQueue<Arrival> backlog = new LinkedBlockingQueue<>();
    private Producer<byte[], byte[]> producer;
    private boolean isStopping;

    private record Arrival(long at, int id, byte[] key, String topic, int partitions) {
        static Arrival parse(String line) {
            String[] words = line.split(" ");
            byte[] key = words[2].getBytes(StandardCharsets.UTF_8);
            int id = Integer.parseInt(words[1]);
            return new Arrival(Long.parseLong(words[0]), id, key, words[3], Integer.parseInt(words[4]));
        }

        /** The default partitioner's choice, to account for a record that never reaches a broker. */
        String partition() {
            return topic + "-" + Utils.toPositive(Utils.murmur2(key)) % partitions;
        }
    }

    Source(Properties settings, Properties options) throws IOException {
        super(options);
        this.settings = settings;
        this.isTransactional = settings.containsKey("transactional.id");
        List<String> lines = Files.readAllLines(Path.of(options.getProperty("records")));
        this.arrivals = lines.stream().map(Arrival::parse).filter(each -> each.at() >= option("since_ns")).toList();
        this.producer = createProducer();
    }

    @Override
    protected void run() throws InterruptedException {
        new Thread(this::generate).start();
        if (isTransactional) {
            sendInTransactions();
        } else {
            for (Arrival arrival = backlog.take(); arrival != END; arrival = backlog.take()) {
                try {
                    send(arrival);
                } catch (KafkaException error) {
                    complete(arrival.id(), null, error);
                }
            }
        }
        producer.close();
    }

    @Override
    protected synchronized void requestStop() {
        isStopping = true;
        backlog.add(END);
    }

    private Producer<byte[], byte[]> createProducer() {
        return new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer());
    }

    private void generate() {
        for (Arrival arrival : arrivals) {
            events.sleepUntil(arrival.at());
            synchronized (this) {
                if (isStopping) {
                    return;
                }
                events.write("created", arrival.id(), arrival.partition());
                backlog.add(arrival);
            }
        }
    }

    private void send(Arrival arrival) {
        byte[] value = ByteBuffer.allocate((int) option("record_size")).putInt(arrival.id()).array();
        producer.send(
            new ProducerRecord<>(arrival.topic(), arrival.key(), value),
            (metadata, error) -> complete(arrival.id(), metadata, error));
    }

    private void complete(int id, RecordMetadata metadata, Exception error) {
        if (error == null) {
            events.write("sent", id, metadata.topic() + "-" + metadata.partition(), metadata.offset());
        } else {
            events.error(error);
        }
        if (!isTransactional) {
            events.write(error == null ? "acknowledged" : "failed", id);
        }
    }

    private void sendInTransactions() throws InterruptedException {
        retryTimeouts(producer::initTransactions);
        long abortEvery = option("abort_every");
        for (long number = 1; ; number++) {
            Arrival first = backlog.take();
            if (first == END) {
                return;
            }
            runTransaction(first, abortEvery > 0 && number % abortEvery == 0);
        }
    }

    private void runTransaction(Arrival first, boolean shouldAbort) throws InterruptedException {
        List<Integer> ids = new ArrayList<>();
        boolean isCommitting = false;
        try {
            fillTransaction(first, ids);
            if (shouldAbort) {
                producer.flush();
                retryTimeouts(producer::abortTransaction);
            } else {
                isCommitting = true;
                retryTimeouts(producer::commitTransaction);
            }
            ids.forEach(id -> events.write(shouldAbort ? "aborted" : "acknowledged", id));
        } catch (KafkaException | IllegalStateException error) {
            events.error(error);
            recover(ids, isCommitting);
        }
    }

    private void fillTransaction(Arrival first, List<Integer> ids) throws InterruptedException {
        long deadline = events.now() + option("commit_interval_ns");
        ids.add(first.id());
        producer.beginTransaction();
        send(first);
        while (events.now() < deadline) {
            Arrival next = backlog.poll(deadline - events.now(), TimeUnit.NANOSECONDS);
            if (next == END) {
                backlog.add(END);
                return;
            }
            if (next != null) {
                ids.add(next.id());
                send(next);
            }
        }
    }

    /** Aborts after an error. If the error is fatal, a new producer takes over, as in the simulator. */
    private void recover(List<Integer> ids, boolean wasCommitting) {
        try {
            retryTimeouts(producer::abortTransaction);
            ids.forEach(id -> events.write("aborted", id));
        } catch (KafkaException | IllegalStateException fatal) {
            ids.forEach(id -> events.write(wasCommitting ? "failed" : "aborted", id));
            producer.close(Duration.ZERO);
            producer = createProducer();
            retryTimeouts(producer::initTransactions);
        }
    }

    /** After a timeout, the producer allows only the same transactional operation again. */
    private void retryTimeouts(Runnable operation) {
        while (true) {
            try {
                operation.run();
                return;
            } catch (TimeoutException error) {
                events.error(error);
            }
        }
    }
}
