"""An installed Kafka release: its jars, the recorder's classes, and class data archives."""

from pathlib import Path

from ..common import java
from ..common.tools import run_tool

INFO_LOGGERS = ("state.change.logger", "kafka.server.KafkaRaftServer", "kafka.server.BrokerLifecycleManager")
OPTIONS = (
    "-Xms64m",
    "-Duser.timezone=UTC",
    "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
    *(f"-Dorg.slf4j.simpleLogger.log.{logger}=info" for logger in INFO_LOGGERS),
)


def artifacts(release: str) -> list[str]:
    return [f"org.apache.kafka:kafka_2.13:{release}", "org.slf4j:slf4j-api:1.7.36", "org.slf4j:slf4j-simple:1.7.36"]


class Release:
    """Creating one fetches and compiles whatever the cache lacks."""

    def __init__(self, cache: Path, release: str) -> None:
        jars = java.fetch(cache, artifacts(release))
        self._classes = java.compile_jar(cache, Path(__file__).with_name("java"), jars)
        self._class_paths = {"broker": jars, "controller": jars, "agent": [*jars, self._classes]}
        self.archives = {kind: java.archive_path(cache, kind, path) for kind, path in self._class_paths.items()}

    def command(self, kind: str, *arguments: str) -> list[str]:
        """Starts a broker, controller or agent, with its archive if that exists."""
        shared = [f"-XX:SharedArchiveFile={self.archives[kind]}"] if self.archives[kind].exists() else []
        return java.java_command(self._class_paths[kind], *OPTIONS, *shared, *arguments, heap_mb=512)

    def setting_names(self) -> set[str]:
        """The settings that this release knows, such as `producer.acks`. Kafka itself ignores any other."""
        path = self._classes.with_suffix(".settings")
        if not path.exists():
            path.write_text(run_tool(*self.command("agent", "SettingNames")))
        return set(path.read_text().split())
