import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.DescribeTopicsOptions;
import org.apache.kafka.clients.admin.NewPartitionReassignment;
import org.apache.kafka.clients.admin.NewPartitions;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.TopicDescription;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.TopicPartitionInfo;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.RetriableException;

/** Creates topics, moves partitions and checks the cluster's health through the admin client. */
final class Operator {
    private static final int CHECK_TIMEOUT_MS = 1000;

    private final Admin admin;
    private final Map<String, NewTopic> topics = new HashMap<>();
    /** The throttle settings that each topic's reassignments have set. */
    private final Map<String, Map<ConfigResource, Map<String, String>>> throttles = new HashMap<>();

    Operator(String bootstrap) {
        admin = Admin.create(Map.<String, Object>of("bootstrap.servers", bootstrap));
    }

    /** Each setting is written as {@code key=value}. */
    void define(String name, List<List<Integer>> replicas, List<String> settings) {
        Map<Integer, List<Integer>> assignment = new HashMap<>();
        replicas.forEach(brokers -> assignment.put(assignment.size(), brokers));
        Map<String, String> configs = new HashMap<>();
        settings.stream().map(setting -> setting.split("=", 2)).forEach(pair -> configs.put(pair[0], pair[1]));
        topics.put(name, new NewTopic(name, assignment).configs(configs));
    }

    void createDefinedTopics() throws InterruptedException, ExecutionException {
        admin.createTopics(topics.values()).all().get();
    }

    void grow(String topic, int total, List<List<Integer>> added) throws InterruptedException, ExecutionException {
        admin.createPartitions(Map.of(topic, NewPartitions.increaseTo(total, added))).all().get();
    }

    /** Whether these brokers are in the ISR of every partition that they replicate. */
    boolean areInSync(List<Integer> brokers) throws InterruptedException, ExecutionException {
        return describe(topics.keySet())
            .map(all -> all.stream().flatMap(topic -> topic.partitions().stream()).allMatch(
                partition -> ids(partition.isr()).containsAll(
                    ids(partition.replicas()).stream().filter(brokers::contains).toList())))
            .orElse(false);
    }

    /** The partitions that have exactly these replicas, all in sync. */
    List<Integer> partitionsOn(String topic, List<Integer> replicas) throws InterruptedException, ExecutionException {
        return describe(Set.of(topic)).orElse(List.of()).stream()
            .flatMap(description -> description.partitions().stream())
            .filter(each -> ids(each.replicas()).equals(replicas) && ids(each.isr()).containsAll(replicas))
            .map(TopicPartitionInfo::partition)
            .toList();
    }

    /** A rate of 0 means no throttle. */
    void reassign(String topic, List<Integer> partitions, List<Integer> replicas, long rate)
            throws InterruptedException, ExecutionException {
        if (rate > 0) {
            throttle(topic, partitions, replicas, rate);
        }
        Map<TopicPartition, Optional<NewPartitionReassignment>> moves = new HashMap<>();
        for (int partition : partitions) {
            moves.put(new TopicPartition(topic, partition), Optional.of(new NewPartitionReassignment(replicas)));
        }
        admin.alterPartitionReassignments(moves).all().get();
    }

    /** Removes a topic's throttles, unless a reassignment is still in progress. */
    void unthrottle(String topic) throws InterruptedException, ExecutionException {
        if (throttles.containsKey(topic) && admin.listPartitionReassignments().reassignments().get().isEmpty()) {
            alter(throttles.remove(topic), AlterConfigOp.OpType.DELETE);
        }
    }

    /** Throttles the current replicas as leaders and the added ones as followers, like Kafka's own tool. */
    private void throttle(String topic, List<Integer> partitions, List<Integer> replicas, long rate)
            throws InterruptedException, ExecutionException {
        List<TopicPartitionInfo> current = admin.describeTopics(Set.of(topic)).allTopicNames().get()
            .get(topic).partitions();
        List<String> leaders = new ArrayList<>();
        List<String> followers = new ArrayList<>();
        Set<Integer> brokers = new TreeSet<>(replicas);
        for (int partition : partitions) {
            List<Integer> sources = ids(current.get(partition).replicas());
            brokers.addAll(sources);
            sources.forEach(broker -> leaders.add(partition + ":" + broker));
            replicas.stream().filter(broker -> !sources.contains(broker))
                .forEach(broker -> followers.add(partition + ":" + broker));
        }
        Map<ConfigResource, Map<String, String>> settings = throttles.computeIfAbsent(topic, name -> new HashMap<>());
        settings.merge(
            new ConfigResource(ConfigResource.Type.TOPIC, topic),
            Map.of("leader.replication.throttled.replicas", String.join(",", leaders),
                "follower.replication.throttled.replicas", String.join(",", followers)),
            Operator::joinLists);
        for (int broker : brokers) {
            settings.put(
                new ConfigResource(ConfigResource.Type.BROKER, String.valueOf(broker)),
                Map.of("leader.replication.throttled.rate", String.valueOf(rate),
                    "follower.replication.throttled.rate", String.valueOf(rate)));
        }
        alter(settings, AlterConfigOp.OpType.SET);
    }

    private void alter(Map<ConfigResource, Map<String, String>> settings, AlterConfigOp.OpType operation)
            throws InterruptedException, ExecutionException {
        Map<ConfigResource, Collection<AlterConfigOp>> changes = new HashMap<>();
        settings.forEach((resource, values) -> changes.put(resource, values.entrySet().stream()
            .map(entry -> new AlterConfigOp(new ConfigEntry(entry.getKey(), entry.getValue()), operation))
            .toList()));
        admin.incrementalAlterConfigs(changes).all().get();
    }

    /** Returns nothing if no broker answers promptly. */
    private Optional<Collection<TopicDescription>> describe(Set<String> names)
            throws InterruptedException, ExecutionException {
        try {
            DescribeTopicsOptions options = new DescribeTopicsOptions().timeoutMs(CHECK_TIMEOUT_MS);
            return Optional.of(admin.describeTopics(names, options).allTopicNames().get().values());
        } catch (ExecutionException error) {
            if (error.getCause() instanceof RetriableException) {
                return Optional.empty();
            }
            throw error;
        }
    }

    private static Map<String, String> joinLists(Map<String, String> earlier, Map<String, String> later) {
        Map<String, String> joined = new HashMap<>(earlier);
        later.forEach((key, list) -> joined.merge(key, list, (a, b) -> (a + "," + b).replaceAll("^,|,$", "")));
        return joined;
    }

    private static List<Integer> ids(List<Node> nodes) {
        return nodes.stream().map(Node::id).toList();
    }
}
