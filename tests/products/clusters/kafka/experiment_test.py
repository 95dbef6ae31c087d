"""Tests of the translation of Kafka scenarios."""

import tempfile
import unittest
from pathlib import Path

from ..common.cli import group_by_cluster, read_experiment
from ..common.errors import Refusal
from . import placement

PRODUCTS = {"kafka": f"{__package__}.experiment"}
HEAD = 'protocol = "kafka"\nduration = "10s"\nworkload.rate = "10/s"\n'
KILL = '\n[[fault]]\nat = "1s"\nkill = "{}"'
MOVE = '[[kafka.reassign]]\nat = "1s"\ntopic = "events"\n'


class ExperimentTest(unittest.TestCase):
    def read(self, text):
        path = Path(self.enterContext(tempfile.TemporaryDirectory()), "scenario.toml")
        path.write_text(HEAD + text)
        return read_experiment(path, PRODUCTS)

    def test_the_stored_scenarios_are_accepted(self):
        paths = list((Path(__file__).parents[4] / "scenarios/validation/recordings").glob("kafka-*.toml"))
        self.assertTrue(paths)
        for path in paths:
            with self.subTest(path.name):
                self.assertRegex(read_experiment(path, PRODUCTS).product, r"^Kafka \d")

    def test_settings_pass_through(self):
        experiment = self.read("""
            kafka.version = "4.1"
            kafka.broker.default.replication.factor = 2
            kafka.broker.transaction.version = 1
            kafka.producer = { acks = 0, linger.ms = "1s" }
            kafka.consumer.partition.assignment.strategy = "cooperative-sticky"
            kafka.topic = [{ name = "a", partitions = 2, retention.ms = 5 }, { name = "b" }]
        """)
        self.assertEqual(experiment.product, "Kafka 4.1.1")
        self.assertEqual(experiment.settings["features"], {"transaction.version": 1})
        self.assertEqual(experiment.settings["producer"], {"acks": "0", "linger.ms": "1000"})
        self.assertEqual(
            experiment.settings["consumer"],
            {"partition.assignment.strategy": "org.apache.kafka.clients.consumer.CooperativeStickyAssignor"},
        )
        self.assertEqual(
            experiment.settings["topics"],
            {"a": {"replicas": [[1, 2], [2, 3]], "retention.ms": "5"}, "b": {"replicas": [[2, 3]]}},
        )

    def test_refusals_name_the_cause(self):
        for text, reason in {
            'kafka.version = "2.8"': "supports 3.9",
            'kafka.consumer.group.protocol = "consumer"': "needs Kafka 4",
            "kafka.broker.transaction.version = 2": "needs Kafka 4",
            'kafka.broker.properties = "server.properties"': "`kafka.broker.properties`",
            'kafka.broker.log.dirs = "data"': "`kafka.broker.log.dirs`",
            'kafka.producer.partitioner = "consistent_random"': "supports murmur2_random",
            'kafka.topic = [{ cleanup.policy = "compact" }]': "compacted",
            "kafka.broker.default.replication.factor = 4": "exceeds the number of brokers",
            "kafka.sink.background = true": "cannot apply `kafka.sink.background`",
            "node.n1.kafka.record_size = 5": "cannot apply `node.n1.kafka.record_size`",
            KILL.format("n4"): "cannot target 'n4'",
            KILL.format("any"): "cannot target 'any'",
            '[[fault]]\nat = "1s"\npower_off = "n1"\nrestart_after = "1s"': "page cache",
            '[[fault]]\nat = "1s"\nrolling_restart.nodes = "consumers"': "no health check",
            MOVE + 'replicas = ["n1", "n1"]': "distinct brokers",
            MOVE + 'replicas = ["n2"]\npartition = 1': "no such partition",
            MOVE + 'replicas = ["n2"]\nrate = 1': r"cannot apply `kafka.reassign\[0\].rate`",
        }.items():
            with self.subTest(text):
                self.assertRaisesRegex(Refusal, reason, self.read, text)

    def test_a_setting_that_kafka_would_ignore_is_refused(self):
        known = {"producer.acks", "broker.offsets.topic.num.partitions", "broker.transaction.state.log.num.partitions"}
        self.read("kafka.producer.acks = 1").check_setting_names(known)
        with self.assertRaisesRegex(Refusal, "no setting `kafka.producer.ack`"):
            self.read("kafka.producer.ack = 1").check_setting_names(known)

    def test_only_server_settings_and_faults_separate_clusters(self):
        texts = [
            KILL.format("n1"),
            "kafka.producer.acks = 0\nkafka.broker.num.partitions = 3" + KILL.format("n1") + KILL.format("consumer1"),
            KILL.format("n2"),
            "kafka.broker.min.insync.replicas = 2" + KILL.format("n1"),
            MOVE + 'replicas = ["n2"]' + KILL.format("n1"),
        ]
        self.assertEqual(list(map(len, group_by_cluster(list(map(self.read, texts))))), [2, 1, 1, 1])

    def test_placement_matches_the_simulator(self):
        self.assertEqual(placement.replicas(5, "aaabc", 1, 5), [2, 4, 5, 3, 1])
        self.assertEqual(placement.replicas(3, (), 4, 2), [2, 3])

    def test_an_id_hashes_to_the_chosen_partition(self):
        self.assertEqual(placement.java_hash("polygenelubricants"), -(2**31))
        for partition in range(6):
            self.assertEqual(placement.java_hash(placement.coordinated_by("group", partition, 3)) % 3, partition % 3)
