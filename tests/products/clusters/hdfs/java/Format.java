import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.hdfs.HdfsConfiguration;
import org.apache.hadoop.hdfs.server.namenode.NameNode;
import org.apache.hadoop.hdfs.tools.DFSZKFailoverController;

/** Formats a NameNode, and with high availability also the JournalNodes and ZooKeeper. */
final class Format {
    public static void main(String[] arguments) throws Exception {
        Configuration settings = new HdfsConfiguration();
        int status = 0;
        if (settings.getBoolean("dfs.ha.automatic-failover.enabled", false)) {
            status = DFSZKFailoverController.create(settings).run(new String[] {"-formatZK", "-force"});
        }
        NameNode.format(settings);
        System.exit(status);
    }
}
