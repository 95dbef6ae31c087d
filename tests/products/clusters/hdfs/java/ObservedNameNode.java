import java.io.FileOutputStream;
import java.io.PrintStream;
import java.util.HashMap;
import java.util.Iterator;
import java.util.Map;
import org.apache.hadoop.hdfs.server.blockmanagement.BlockInfo;
import org.apache.hadoop.hdfs.server.blockmanagement.BlockManager;
import org.apache.hadoop.hdfs.server.blockmanagement.DatanodeDescriptor;
import org.apache.hadoop.hdfs.server.namenode.INode;
import org.apache.hadoop.hdfs.server.namenode.NameNode;
import org.apache.hadoop.hdfs.util.RwLockMode;
import org.apache.hadoop.util.Time;

/** Runs a NameNode, and logs each change of its state for `namenode_log.py`. */
final class ObservedNameNode {
    private static final long INTERVAL_MS = 100;

    private final NameNode node;
    private final BlockManager blocks;
    private final PrintStream log;
    /** The time of each live DataNode's last heartbeat. */
    private final Map<String, Long> heartbeats = new HashMap<>();
    private String logged = "";

    private ObservedNameNode(NameNode node, PrintStream log) {
        this.node = node;
        this.blocks = node.getNamesystem().getBlockManager();
        this.log = log;
    }

    /** The argument is the log file. */
    public static void main(String[] arguments) {
        try (PrintStream log = new PrintStream(new FileOutputStream(arguments[0], true), true)) {
            log.println(System.nanoTime() + " state starting true 0 0 0");
            ObservedNameNode observed = new ObservedNameNode(NameNode.createNameNode(new String[0], null), log);
            while (true) {
                observed.sample();
                Thread.sleep(INTERVAL_MS);
            }
        } catch (Exception error) {
            error.printStackTrace();
            System.exit(1);
        }
    }

    /** A NameNode holds the write lock throughout a transition, so it is not logged as active too early. */
    private void sample() {
        node.getNamesystem().readLock(RwLockMode.GLOBAL);
        try {
            sampleDataNodes();
            String role = node.isActiveState() ? "active" : "standby";
            String state = role + " " + node.isInSafeMode() + " " + heartbeats.size() + " " + countBlocks();
            if (!state.equals(logged)) {
                log.println(System.nanoTime() + " state " + state);
                logged = state;
            }
        } finally {
            node.getNamesystem().readUnlock(RwLockMode.GLOBAL, "sample");
        }
    }

    private void sampleDataNodes() {
        for (DatanodeDescriptor datanode : blocks.getDatanodeManager().getDatanodes()) {
            String id = datanode.getDatanodeUuid();
            if (datanode.isAlive()) {
                heartbeats.put(id, datanode.getLastUpdateMonotonic());
            } else if (heartbeats.containsKey(id)) {
                long silence = Time.monotonicNow() - heartbeats.remove(id);
                if (node.isActiveState()) {
                    log.println(System.nanoTime() + " dead " + silence);
                }
            }
        }
    }

    /** The numbers of complete blocks with too few live replicas, and with none. */
    private String countBlocks() {
        int underReplicated = 0;
        int missing = 0;
        Iterator<? extends INode> inodes = node.getNamesystem().getFSDirectory().getINodeMap().getMapIterator();
        while (inodes.hasNext()) {
            INode inode = inodes.next();
            for (BlockInfo block : inode.isFile() ? inode.asFile().getBlocks() : BlockInfo.EMPTY_ARRAY) {
                int live = blocks.countNodes(block).liveReplicas();
                missing += block.isComplete() && live == 0 ? 1 : 0;
                underReplicated += block.isComplete() && live > 0 && live < block.getReplication() ? 1 : 0;
            }
        }
        return underReplicated + " " + missing;
    }
}
