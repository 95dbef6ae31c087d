"""Fetches pinned artifacts from Maven Central, compiles against them, and builds `java` commands."""

import hashlib
import sys
import tempfile
from collections.abc import Sequence
from pathlib import Path

from .tools import find_tool, run_tool

COPY_DEPENDENCIES = "org.apache.maven.plugins:maven-dependency-plugin:3.6.1:copy-dependencies"

# These options trade peak speed for a fast start. Relative paths are in the sandbox's folder.
OPTIONS = (
    "-XX:TieredStopAtLevel=1",
    "-XX:+UseSerialGC",
    "-XX:-UsePerfData",
    "-XX:+UnlockDiagnosticVMOptions",
    "-XX:-BytecodeVerificationRemote",
    "-Xlog:disable",
    "-Djava.io.tmpdir=tmp",
    "-Djava.net.preferIPv4Stack=true",
    "-Djdk.net.hosts.file=hosts",
    "-Dorg.slf4j.simpleLogger.showDateTime=true",
    "-Dorg.slf4j.simpleLogger.dateTimeFormat=yyyy-MM-dd'T'HH:mm:ss.SSS",
)


def digest(*parts: str) -> str:
    return hashlib.sha256("\0".join(parts).encode()).hexdigest()[:12]


def versions(artifacts: Sequence[str]) -> dict[str, str]:
    """The `versions` of a recording."""
    return {artifact.split(":")[1]: artifact.split(":")[2] for artifact in artifacts}


def pom(artifacts: Sequence[str]) -> str:
    template = "<dependency><groupId>{}</groupId><artifactId>{}</artifactId><version>{}</version></dependency>"
    dependencies = "".join(template.format(*artifact.split(":")) for artifact in artifacts)
    return (
        "<project><modelVersion>4.0.0</modelVersion><groupId>local</groupId><artifactId>recorder</artifactId>"
        f"<version>1</version><packaging>pom</packaging><dependencies>{dependencies}</dependencies></project>"
    )


def fetch(cache: Path, artifacts: Sequence[str]) -> list[Path]:
    """Returns the jars of these `group:artifact:version` coordinates and of their dependencies."""
    folder = cache / f"{'-'.join(artifacts[0].split(':')[1:])}-{digest(*artifacts)}"
    if not folder.exists():
        print(f"fetching {artifacts[0]}", file=sys.stderr)
        cache.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=cache) as staging:
            project, jars = Path(staging, "pom.xml"), Path(staging, "jars")
            project.write_text(pom(artifacts))
            options = ("--quiet", "--batch-mode", "--strict-checksums", f"-DoutputDirectory={jars}")
            run_tool("mvn", *options, "--file", project, COPY_DEPENDENCIES)
            jars.rename(folder)
    return sorted(folder.glob("*.jar"))


def compile_jar(cache: Path, sources: Path, class_path: Sequence[Path], *shared: Path) -> Path:
    """Compiles the Java files below `sources` and the `shared` folders into a jar. Warnings are errors."""
    files = sorted(file for folder in (sources, *shared) for file in folder.rglob("*.java"))
    jar = cache / f"classes-{digest(*(file.read_text() for file in files), *map(str, class_path))}.jar"
    if not jar.exists():
        with tempfile.TemporaryDirectory(dir=cache) as staging:
            classes, staged = Path(staging, "classes"), Path(staging, jar.name)
            # `path` and `classfile` warn about other projects' jars.
            options = ("-J-XX:TieredStopAtLevel=1", "-proc:none", "-Xlint:all,-path,-classfile", "-Werror")
            run_tool("javac", *options, "-cp", ":".join(map(str, class_path)), "-d", classes, *files)
            run_tool("jar", "--create", "--file", staged, "-C", classes, ".")
            staged.rename(jar)
    return jar


def archive_path(cache: Path, name: str, class_path: Sequence[Path]) -> Path:
    """The place for a class data archive, which is valid for only one JVM and class path."""
    java = Path(find_tool("java")).resolve()
    return cache / f"{name}-{digest(str(java), str(java.stat().st_mtime), *map(str, class_path))}.jsa"


def java_command(class_path: Sequence[Path], *arguments: str, heap_mb: int = 256) -> list[str]:
    """A command for a sandbox. The arguments are further JVM options, the main class and its arguments."""
    return [find_tool("java"), *OPTIONS, f"-Xmx{heap_mb}m", "-cp", ":".join(map(str, class_path)), *arguments]
