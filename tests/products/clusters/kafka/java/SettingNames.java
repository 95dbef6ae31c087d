import kafka.server.KafkaConfig;
import org.apache.kafka.clients.consumer.ConsumerConfig;
import org.apache.kafka.clients.producer.ProducerConfig;
import org.apache.kafka.storage.internals.log.LogConfig;

/** Prints the name of each setting that this release knows, prefixed with its table in a scenario. */
public final class SettingNames {
    private SettingNames() {
    }

    public static void main(String[] arguments) {
        KafkaConfig.configDef().names().forEach(name -> System.out.println("broker." + name));
        LogConfig.configNames().forEach(name -> System.out.println("topic." + name));
        ProducerConfig.configNames().forEach(name -> System.out.println("producer." + name));
        ConsumerConfig.configNames().forEach(name -> System.out.println("consumer." + name));
    }
}
