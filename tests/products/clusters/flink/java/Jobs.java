package recorder;

import java.nio.charset.StandardCharsets;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.serialization.AbstractDeserializationSchema;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.api.connector.sink2.Sink;
import org.apache.flink.api.connector.source.Source;
import org.apache.flink.api.java.tuple.Tuple3;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.kafka.sink.KafkaRecordSerializationSchema;
import org.apache.flink.connector.kafka.sink.KafkaSink;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.connector.kafka.source.enumerator.initializer.OffsetsInitializer;
import org.apache.flink.streaming.api.datastream.DataStream;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.streaming.api.functions.sink.v2.DiscardingSink;
import org.apache.kafka.clients.producer.ProducerRecord;

/** Builds a job: a source, a sequence of operators and a sink. */
final class Jobs {
    private Jobs() {}

    /** The source is chained to the first operator, and the sink to the last. */
    static StreamExecutionEnvironment build(Spec job) {
        Configuration configuration = Configuration.fromMap(job.section("flink").values());
        StreamExecutionEnvironment environment = new StreamExecutionEnvironment(configuration);
        Input input = Input.of(job);
        Spec kafka = job.section("kafka");
        boolean usesKafka = kafka.has("group");
        Spec operator = job.section("operator.0");
        Source<Tuple3<Integer, Integer, String>, ?, ?> source =
                usesKafka ? kafkaSource(kafka, input) : new LogSource(job);
        DataStream<Tuple3<Integer, Integer, String>> stream = environment
                .fromSource(source, WatermarkStrategy.noWatermarks(), "input", Input.TYPE)
                .setParallelism(operator.integer("parallelism"))
                .slotSharingGroup(operator.text("group"));
        for (int index = 0; index < job.integer("operators"); index++) {
            operator = job.section("operator." + index);
            if (operator.has("keyed")) {
                stream = stream.keyBy(record -> input.key(record.f0), Types.INT);
            }
            stream = stream.transform(operator.text("name"), Input.TYPE, new Work(operator, input))
                    .setParallelism(operator.integer("parallelism"))
                    .slotSharingGroup(operator.text("group"));
        }
        stream.sinkTo(usesKafka ? kafkaSink(kafka, input) : new DiscardingSink<>())
                .name("output")
                .setParallelism(operator.integer("parallelism"));
        return environment;
    }

    /** Encodes a Kafka key or value. */
    static byte[] encode(int number) {
        return Integer.toString(number).getBytes(StandardCharsets.US_ASCII);
    }

    static int decode(byte[] bytes) {
        return Integer.parseInt(new String(bytes, StandardCharsets.US_ASCII));
    }

    private static KafkaSource<Tuple3<Integer, Integer, String>> kafkaSource(Spec kafka, Input input) {
        return KafkaSource.<Tuple3<Integer, Integer, String>>builder()
                .setProperties(kafka.section("source").properties())
                .setTopics(kafka.text("input"))
                .setGroupId(kafka.text("group"))
                .setStartingOffsets(OffsetsInitializer.earliest())
                .setValueOnlyDeserializer(new Decoder(input))
                .build();
    }

    private static Sink<Tuple3<Integer, Integer, String>> kafkaSink(Spec kafka, Input input) {
        return KafkaSink.<Tuple3<Integer, Integer, String>>builder()
                .setKafkaProducerConfig(kafka.section("sink").properties())
                .setDeliveryGuarantee(DeliveryGuarantee.valueOf(kafka.text("guarantee")))
                .setTransactionalIdPrefix(kafka.text("group"))
                .setRecordSerializer(new Encoder(kafka.text("output"), input))
                .build();
    }

    private record Encoder(String topic, Input input)
            implements KafkaRecordSerializationSchema<Tuple3<Integer, Integer, String>> {
        @Override
        public ProducerRecord<byte[], byte[]> serialize(
                Tuple3<Integer, Integer, String> record, KafkaSinkContext context, Long timestamp) {
            return new ProducerRecord<>(topic, encode(input.key(record.f0)), encode(record.f0));
        }
    }

    private static final class Decoder extends AbstractDeserializationSchema<Tuple3<Integer, Integer, String>> {
        private static final long serialVersionUID = 1;

        private final Input input;

        Decoder(Input input) {
            super(Input.TYPE);
            this.input = input;
        }

        @Override
        public Tuple3<Integer, Integer, String> deserialize(byte[] value) {
            return input.create(decode(value));
        }
    }
}
