import java.io.IOException;
import java.io.OutputStream;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.CreateFlag;
import org.apache.hadoop.fs.FSDataOutputStream;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.hdfs.DistributedFileSystem;
import org.apache.hadoop.hdfs.HdfsConfiguration;
import org.apache.hadoop.hdfs.client.HdfsDataInputStream;
import org.apache.hadoop.hdfs.protocol.LocatedBlock;
import org.apache.hadoop.io.IOUtils;

/** One scenario's folder in HDFS, and the operations on its files. Its settings are in `conf/NAME.xml`. */
final class Workspace {
    private static final int BUFFER_BYTES = 65_536;
    private static final int WARM_UP_ROUNDS = 4;

    private final String name;
    private final Configuration settings = new HdfsConfiguration();
    private final int inputFiles;
    private final int files;
    /** With more keys than files, a key gets one of the empty files when it is first used. */
    private final Map<Integer, Integer> assigned = new ConcurrentHashMap<>();
    private final AtomicInteger nextFile;

    Workspace(String name) {
        this.name = name;
        settings.addResource(name + ".xml");
        inputFiles = settings.getInt("recorder.input-files", 0);
        files = settings.getInt("recorder.files", 0);
        nextFile = new AtomicInteger(inputFiles);
    }

    /** Each user and context has its own NameNode connection, lease and DataNode connections, as a process would. */
    DistributedFileSystem connect(String user) throws IOException, InterruptedException {
        Configuration own = new Configuration(settings);
        own.set("dfs.client.context", user);
        return (DistributedFileSystem) FileSystem.newInstance(FileSystem.getDefaultUri(own), own, user);
    }

    /** Creates the files: the input files with one block each, and the others empty. */
    void create(ExecutorService threads) throws Exception {
        try (DistributedFileSystem system = connect("setup")) {
            List<Callable<Void>> tasks = new ArrayList<>();
            for (int file = 0; file < files; file++) {
                Path path = path(file);
                long bytes = file < inputFiles ? system.getDefaultBlockSize(path) : 0;
                tasks.add(() -> {
                    try (OutputStream output = system.create(path)) {
                        write(output, bytes);
                    }
                    return null;
                });
            }
            for (Future<Void> task : threads.invokeAll(tasks)) {
                task.get();
            }
        }
    }

    /** Loads and compiles the code of both operations, in the client and in the servers. */
    void warmUp() throws IOException, InterruptedException {
        try (DistributedFileSystem system = connect("warm-up")) {
            for (int round = 0; round < WARM_UP_ROUNDS; round++) {
                Path path = new Path("/warm-up/" + UUID.randomUUID());
                system.create(path).close();
                read(system, path);
                append(system, path, BUFFER_BYTES, 0);
                read(system, path);
                system.delete(path, false);
            }
        }
    }

    Void call(DistributedFileSystem system, CallDriver.Call call) throws IOException, InterruptedException {
        int key = call.key();
        boolean hasOwnFile = key < inputFiles || settings.getInt("recorder.keys", 0) <= files;
        Path path = path(hasOwnFile ? key : assigned.computeIfAbsent(key, unused -> nextFile.getAndIncrement()));
        if (call.kind().equals("read")) {
            read(system, path);
        } else {
            long bytes = settings.getLong("recorder.append.bytes", 0);
            append(system, path, bytes, settings.getLong("recorder.append.pause", 0));
        }
        return null;
    }

    private Path path(int file) {
        return new Path("/" + name + "/" + file);
    }

    /** Reads the last block, if the file has one. */
    private static void read(DistributedFileSystem system, Path path) throws IOException {
        try (HdfsDataInputStream input = (HdfsDataInputStream) system.open(path)) {
            if (input.getVisibleLength() > 0) {
                List<LocatedBlock> blocks = input.getAllBlocks();
                input.seek(blocks.get(blocks.size() - 1).getStartOffset());
                input.transferTo(OutputStream.nullOutputStream());
            }
        }
    }

    private void append(DistributedFileSystem system, Path path, long bytes, long pauseMs)
        throws IOException, InterruptedException {
        String sync = settings.get("recorder.append.sync");
        int writes = settings.getInt("recorder.append.writes", 1);
        EnumSet<CreateFlag> flags = EnumSet.of(CreateFlag.APPEND);
        if (settings.getBoolean("recorder.append.new_block", false)) {
            flags.add(CreateFlag.NEW_BLOCK);
        }
        if (sync.equals("hsync")) {
            flags.add(CreateFlag.SYNC_BLOCK);
        }
        FSDataOutputStream output = system.append(path, flags, BUFFER_BYTES, null);
        try {
            for (int part = 0; part < writes; part++) {
                Thread.sleep(part == 0 ? 0 : pauseMs);
                write(output, bytes * (part + 1) / writes - bytes * part / writes);
                if (sync.equals("hsync")) {
                    output.hsync();
                } else if (sync.equals("hflush")) {
                    output.hflush();
                }
            }
        } catch (IOException error) {
            // `close` can throw the same exception again, which try-with-resources cannot suppress.
            IOUtils.closeStream(output);
            throw error;
        }
        output.close();
    }

    private static void write(OutputStream output, long bytes) throws IOException {
        byte[] buffer = new byte[BUFFER_BYTES];
        for (long left = bytes; left > 0; left -= buffer.length) {
            output.write(buffer, 0, (int) Math.min(left, buffer.length));
        }
    }
}
