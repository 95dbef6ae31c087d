package recorder;

import kafka.Kafka;
import kafka.tools.StorageTool;

/** Formats a Kafka server's storage if it is new, and starts the server in the same JVM. */
public final class Broker {
    private static final String CLUSTER_ID = "AAAAAAAAAAAAAAAAAAAAAg";

    private Broker() {}

    /** The only argument is the server's properties file. */
    public static void main(String[] arguments) {
        String[] format = {"format", "--ignore-formatted", "--cluster-id", CLUSTER_ID, "--config", arguments[0]};
        if (StorageTool.execute(format, System.out) != 0) {
            System.exit(1);
        }
        Kafka.main(arguments);
    }
}
