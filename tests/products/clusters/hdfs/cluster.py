"""An HDFS cluster. With several NameNodes, it also has failover controllers, JournalNodes and ZooKeeper."""

import shutil
import time
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from xml.sax.saxutils import escape

from ..common.errors import Failure
from ..common.processes import Process
from ..common.sandbox import Sandbox
from ..common.tools import wait_until
from .namenode_log import NameNodeLog, State
from .plan import Servers
from .release import Release

HDFS = "org.apache.hadoop.hdfs."
DATANODE = HDFS + "server.datanode.DataNode"
JOURNALNODE = HDFS + "qjournal.server.JournalNode"
CONTROLLER = HDFS + "tools.DFSZKFailoverController"
ZOOKEEPER = "org.apache.zookeeper.server.quorum.QuorumPeerMain"
ZOOKEEPER_SETTINGS = {"clientPort": 2181, "initLimit": 10, "syncLimit": 5, "admin.enableServer": "false"}
# What a process logs once it has started.
STARTED = {DATANODE: "Successfully sent block report", JOURNALNODE: "listener on 8485: starting"}
# Hadoop replaces `${node}` and `${address}` with the system properties of each process.
BASE_SETTINGS = {
    "hadoop.tmp.dir": "${user.dir}/${node}",
    "dfs.journalnode.edits.dir": "${hadoop.tmp.dir}",
    "dfs.datanode.hostname": "${address}",
    "dfs.namenode.datanode.registration.ip-hostname-check": "false",
    "dfs.namenode.fs-limits.min-block-size": "512",
    "dfs.permissions.enabled": "false",
    "net.topology.node.switch.mapping.impl": "org.apache.hadoop.net.TableMapping",
    "net.topology.table.file.name": "racks",
}
HA_SETTINGS = {
    "fs.defaultFS": "hdfs://cluster",
    "dfs.nameservices": "cluster",
    "dfs.ha.namenode.id": "${node}",
    "dfs.ha.automatic-failover.enabled": "true",
    "dfs.ha.fencing.methods": "shell(/bin/true)",
    "dfs.client.failover.proxy.provider.cluster": HDFS + "server.namenode.ha.ConfiguredFailoverProxyProvider",
}


def write_settings(path: Path, settings: Mapping[str, object]) -> None:
    template = "<property><name>{}</name><value>{}</value></property>\n"
    properties = "".join(template.format(escape(key), escape(str(value))) for key, value in settings.items())
    path.write_text(f"<configuration>\n{properties}</configuration>\n")


class HdfsCluster:
    def __init__(self, sandbox: Sandbox, release: Release, servers: Servers) -> None:
        self.sandbox, self.servers, self._release = sandbox, servers, release
        self.conf = sandbox.folder / "conf"
        # When each node's processes were started, as `time.monotonic_ns` counts.
        self._starts: dict[str, list[int]] = {node: [] for node in servers.nodes}
        self._log_offsets: dict[str, int] = {}
        self._companions: dict[str, Process] = {}
        # The jars lack the web pages, but the servers need their folders.
        for application in ("hdfs", "datanode", "journal", "static"):
            (self.conf / "webapps" / application).mkdir(parents=True)
        shutil.copy(Path(__file__).with_name("log4j.properties"), self.conf)
        racks = [f"{sandbox.address(node)} /rack{servers.rack(node)}\n" for node in servers.datanodes]
        (sandbox.folder / "racks").write_text("".join(racks))
        for name in ("core-site.xml", "hdfs-site.xml"):
            write_settings(self.conf / name, BASE_SETTINGS | self._topology() | servers.settings)

    def command(self, name: str, host: str, *arguments: str) -> list[str]:
        return self._release.command(name, f"-Dnode={host}", f"-Daddress={self.sandbox.address(host)}", *arguments)

    def start(self) -> None:
        """Returns when the first NameNode is active, and every NameNode has every DataNode's report."""
        servers, sandbox = self.servers, self.sandbox
        first, *standbys = servers.namenodes
        for node in servers.journalnodes:
            self.restart_companion(node)
            self.restart(node)
        self._await(lambda: all(map(self._has_started, servers.journalnodes)), "the JournalNodes")
        if sandbox.spawn("format", self.command("format", first, "Format"), first).wait():
            raise Failure(f"formatting failed:\n{sandbox.log('format').read_text()[-4000:]}")
        for node in standbys:
            shutil.copytree(sandbox.folder / first, sandbox.folder / node)
        for node in (*servers.namenodes, *servers.datanodes):
            self.restart(node)
        self.restart_companion(first)
        self._await(lambda: self.in_role("active") == [first], "an active NameNode")
        for node in standbys:
            self.restart_companion(node)
        self._await(lambda: self.is_healthy(servers.nodes), "the DataNodes and the standby NameNodes")

    def await_replication(self) -> None:
        """A NameNode avoids busy DataNodes, so some new blocks start with too few replicas."""
        self._await(lambda: not self.log(self.servers.namenodes[0]).states[-1].under_replicated, "full replication")

    def restart(self, node: str) -> None:
        self._starts[node].append(time.monotonic_ns())
        self._mark_log(node)
        is_namenode = node in self.servers.namenodes
        main = ("ObservedNameNode", f"{node}-states.log") if is_namenode else (self._main_class(node),)
        self.sandbox.start(node, self.command(node, node, *main))

    def restart_companion(self, node: str) -> None:
        """Replaces the other process of a host: a NameNode's failover controller, or a JournalNode's ZooKeeper."""
        if not self.servers.is_highly_available or node in self.servers.datanodes:
            return
        if node in self._companions:
            self._companions[node].kill()
            self._companions[node].wait()
        name = f"{node}-companion"
        self._mark_log(name)
        main = (CONTROLLER,) if node in self.servers.namenodes else (ZOOKEEPER, self._configure_zookeeper(node))
        self._companions[node] = self.sandbox.spawn(name, self.command(name, node, *main), node)

    def is_healthy(self, nodes: Sequence[str]) -> bool:
        """Whether these servers have started, and a NameNode is active."""
        return all(map(self._has_started, nodes)) and bool(self.in_role("active"))

    def in_role(self, role: str) -> list[str]:
        """The running NameNodes that are `active` or `standby`. Of several active ones, only the latest counts."""
        nodes = [node for node in self.servers.namenodes if (state := self._state(node)) and state.role == role]
        return sorted(nodes, key=lambda node: self.log(node).activations()[-1])[-1:] if role == "active" else nodes

    def log(self, namenode: str, end: float = float("inf")) -> NameNodeLog:
        return NameNodeLog(self.sandbox.log(f"{namenode}-states"), end)

    def restart_times(self) -> list[int]:
        """The milliseconds from each restart of a NameNode until it accepted requests."""
        times = []
        for node in self.servers.namenodes:
            started = [state.at for state in self.log(node).states if state.role != "starting"]
            for start in self._starts[node][1:]:
                times += [(at - start) // 10**6 for at in started if at > start][:1]
        return times

    def _state(self, node: str) -> State | None:
        """The state of a NameNode's current process."""
        states = self.log(node).states
        return (
            states[-1] if states and states[-1].at > self._starts[node][-1] and self.sandbox.is_running(node) else None
        )

    def _main_class(self, node: str) -> str:
        return DATANODE if node in self.servers.datanodes else JOURNALNODE

    def _mark_log(self, name: str) -> None:
        self._log_offsets[name] = self.sandbox.log(name).stat().st_size if self.sandbox.log(name).exists() else 0

    def _count_in_log(self, name: str, text: str) -> int:
        """How often the latest process of that name has logged the text."""
        return self.sandbox.log(name).read_bytes().count(text.encode(), self._log_offsets[name])

    def _has_started(self, node: str) -> bool:
        if node not in self.servers.namenodes:
            expected = (
                sum(map(self.sandbox.is_running, self.servers.namenodes)) if node in self.servers.datanodes else 1
            )
            return self._count_in_log(node, STARTED[self._main_class(node)]) >= expected
        state = self._state(node)
        is_monitored = node not in self._companions or self._count_in_log(f"{node}-companion", "Session connected") > 0
        return state is not None and not state.is_in_safe_mode and is_monitored

    def _await(self, condition: Callable[[], bool], what: str) -> None:
        def holds() -> bool:
            self.sandbox.check_running(list(self.sandbox.nodes))
            return condition()

        wait_until(holds, what)

    def _configure_zookeeper(self, node: str) -> str:
        hosts, folder = self.servers.journalnodes, self.sandbox.folder / f"{node}-zookeeper"
        folder.mkdir(exist_ok=True)
        (folder / "myid").write_text(str(hosts.index(node) + 1))
        settings = {
            **ZOOKEEPER_SETTINGS,
            "tickTime": self.servers.zookeeper_tick_ms,
            "dataDir": folder,
            **{f"server.{id}": f"{self.sandbox.address(host)}:2888:3888" for id, host in enumerate(hosts, 1)},
        }
        (folder / "zoo.cfg").write_text("".join(f"{key}={value}\n" for key, value in settings.items()))
        return str(folder / "zoo.cfg")

    def _topology(self) -> dict[str, str]:
        servers, address = self.servers, self.sandbox.address
        if not servers.is_highly_available:
            return {"fs.defaultFS": f"hdfs://{address(servers.namenodes[0])}:8020"}
        journals = ";".join(f"{address(node)}:8485" for node in servers.journalnodes)
        return HA_SETTINGS | {
            "dfs.ha.namenodes.cluster": ",".join(servers.namenodes),
            "dfs.namenode.shared.edits.dir": f"qjournal://{journals}/cluster",
            "ha.zookeeper.quorum": ",".join(f"{address(node)}:2181" for node in servers.journalnodes),
            **{f"dfs.namenode.rpc-address.cluster.{node}": f"{address(node)}:8020" for node in servers.namenodes},
            **{f"dfs.namenode.http-address.cluster.{node}": f"{address(node)}:9870" for node in servers.namenodes},
        }
