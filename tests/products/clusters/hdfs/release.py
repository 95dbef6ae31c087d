"""An installed Hadoop release: its jars, the recorder's classes, and a class data archive."""

import re
import tempfile
from collections.abc import Iterable
from pathlib import Path
from zipfile import ZipFile

from ..common import calls, java
from ..common.tools import run_tool

VERSION = "3.5.0"
ARTIFACTS = [f"org.apache.hadoop:hadoop-{name}:{VERSION}" for name in ("hdfs", "common", "hdfs-client")]
OPTIONS = ("-Xms48m", "--add-opens=java.base/java.lang=ALL-UNNAMED")


class Release:
    """Creating one fetches and compiles whatever the cache lacks."""

    def __init__(self, cache: Path) -> None:
        self._jars = java.fetch(cache, ARTIFACTS)
        self._classes = java.compile_jar(cache, Path(__file__).with_name("java"), self._jars, calls.DRIVER)
        self.archive = java.archive_path(cache, "hdfs", self._jars)

    def command(self, name: str, *arguments: str) -> list[str]:
        """A JVM that reads the sandbox's `conf` folder. Without an archive, it lists its classes for one."""
        exists = self.archive.exists()
        sharing = f"-XX:SharedArchiveFile={self.archive}" if exists else f"-XX:DumpLoadedClassList={name}.classes"
        return java.java_command([*self._jars, self._classes, Path("conf")], *OPTIONS, sharing, *arguments)

    def create_archive(self, class_lists: Iterable[Path]) -> None:
        """Archives the classes of all roles. The last line of a killed JVM's list may be incomplete."""
        lines = (line for path in class_lists for line in path.read_text().split("\n")[:-1])
        with tempfile.TemporaryDirectory(dir=self.archive.parent) as staging:
            merged, staged = Path(staging, "classes"), Path(staging, self.archive.name)
            merged.write_text("".join(dict.fromkeys(line.partition(" id: ")[0] + "\n" for line in lines)))
            options = ("-Xshare:dump", f"-XX:SharedClassListFile={merged}", f"-XX:SharedArchiveFile={staged}")
            run_tool(*java.java_command(self._jars, *options))
            staged.rename(self.archive)

    def setting_names(self) -> set[str]:
        """The settings that this release documents. Hadoop itself ignores a name that it does not know."""
        names: set[str] = set()
        for artifact, file in (("common", "core-default.xml"), ("hdfs", "hdfs-default.xml")):
            with ZipFile(self._jars[0].with_name(f"hadoop-{artifact}-{VERSION}.jar")) as jar:
                names.update(re.findall(r"<name>\s*(\S+?)\s*</name>", jar.read(file).decode()))
        return names
