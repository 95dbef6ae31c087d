"""The installed server and driver: their jars, the recorder's classes, and class data archives."""

from pathlib import Path

from ..common import calls, java

SERVER = ["org.apache.cassandra:cassandra-all:5.0.9"]
DRIVER = [
    "org.apache.cassandra:java-driver-core:4.19.4",
    "org.slf4j:slf4j-api:1.7.36",
    "org.slf4j:slf4j-simple:1.7.36",
]
OPENED_PACKAGES = """
    java.io java.lang java.lang.module java.lang.reflect java.math java.net java.nio java.util java.util.concurrent
    java.util.concurrent.atomic jdk.internal.loader jdk.internal.math jdk.internal.misc jdk.internal.module
    jdk.internal.ref jdk.internal.reflect jdk.internal.util.jar sun.nio.ch
"""
SERVER_OPTIONS = (
    *(f"--add-opens=java.base/{package}=ALL-UNNAMED" for package in OPENED_PACKAGES.split()),
    "--add-opens=jdk.management/com.sun.management.internal=ALL-UNNAMED",
    "-Xms512m",
    "-Dcassandra-foreground=yes",
    "-Dcassandra.skip_default_role_setup=true",
    # This shortens the start. GCInspector, which only logs, then reports a NullPointerException.
    "-Dorg.apache.cassandra.disable_mbean_registration=true",
    f"-Dlogback.configurationFile={Path(__file__).with_name('logback.xml')}",
)


class Release:
    """Creating one fetches and compiles whatever the cache lacks."""

    def __init__(self, cache: Path) -> None:
        server, driver = java.fetch(cache, SERVER), java.fetch(cache, DRIVER)
        here = Path(__file__).parent
        self._class_paths = {
            "server": [*server, java.compile_jar(cache, here / "server", server)],
            "client": [*driver, java.compile_jar(cache, here / "client", driver, calls.DRIVER)],
        }
        self.archives = {
            kind: java.archive_path(cache, f"cassandra-{kind}", path) for kind, path in self._class_paths.items()
        }

    def command(self, kind: str, *arguments: str) -> list[str]:
        """Starts a server or the clients, with their archive if that exists."""
        shared = [f"-XX:SharedArchiveFile={self.archives[kind]}"] if self.archives[kind].exists() else []
        options = SERVER_OPTIONS if kind == "server" else ()
        return java.java_command(self._class_paths[kind], *options, *shared, *arguments, heap_mb=512)
