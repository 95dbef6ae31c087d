"""The jars, and the commands that start Flink's, Kafka's and ZooKeeper's processes."""

from dataclasses import dataclass
from pathlib import Path

from ..common import java

FLINK_VERSION = "2.3.0"
FLINK_ARTIFACTS = tuple(
    f"org.apache.flink:flink-{name}:{FLINK_VERSION}"
    for name in ("runtime", "clients", "streaming-java", "connector-base")
)
KAFKA_ARTIFACTS = (
    "org.apache.flink:flink-connector-kafka:5.0.0-2.2",
    "org.apache.kafka:kafka_2.13:4.2.0",
    "org.apache.kafka:kafka-clients:4.2.0",
)
ZOOKEEPER_ARTIFACTS = ("org.apache.zookeeper:zookeeper:3.9.3",)
# ZooKeeper's server needs the first. The second can log the job ID of each message.
SUPPORT_ARTIFACTS = ("io.dropwizard.metrics:metrics-core:4.1.12.1", "org.slf4j:slf4j-reload4j:1.7.36")

MAIN_CLASSES = {
    "jobmanager": "org.apache.flink.runtime.entrypoint.StandaloneSessionClusterEntrypoint",
    "taskmanager": "org.apache.flink.runtime.taskexecutor.TaskManagerRunner",
    "zookeeper": "org.apache.zookeeper.server.ZooKeeperServerMain",
    "kafka": "recorder.Broker",
    "client": "recorder.Client",
}
OPTIONS = (
    "--add-opens=java.base/java.lang=ALL-UNNAMED",
    "--add-opens=java.base/java.util=ALL-UNNAMED",
    "-Duser.timezone=UTC",
    f"-Dlog4j.configuration={(Path(__file__).parent / 'log4j.properties').as_uri()}",
)


@dataclass(frozen=True)
class Distribution:
    cache: Path
    class_path: tuple[Path, ...]
    # Whether processes write their class data archive into the working directory when they exit.
    dumps_archives: bool = False

    @staticmethod
    def fetch(cache: Path) -> "Distribution":
        jars = java.fetch(cache, FLINK_ARTIFACTS + KAFKA_ARTIFACTS + ZOOKEEPER_ARTIFACTS + SUPPORT_ARTIFACTS)
        return Distribution(cache, (*jars, java.compile_jar(cache, Path(__file__).parent / "java", jars)))

    def archive(self, program: str) -> Path:
        """The class data archive, which shortens the start of a program."""
        return java.archive_path(self.cache, f"flink-{program}", self.class_path)

    def command(self, program: str, *arguments: str) -> list[str]:
        archive = self.archive(program)
        sharing = (
            f"-XX:ArchiveClassesAtExit={archive.name}" if self.dumps_archives else f"-XX:SharedArchiveFile={archive}"
        )
        return java.java_command(self.class_path, *OPTIONS, sharing, MAIN_CLASSES[program], *arguments, heap_mb=512)
