package recorder;

import java.io.Closeable;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;

/** A file of timestamped rows. Each row is one append, so processes can share the file and be killed at any time. */
final class Journal implements Closeable {
    private final FileOutputStream file;

    Journal(Spec spec, String name) throws IOException {
        file = new FileOutputStream(Path.of(spec.folder(), name).toFile(), true);
    }

    void append(long... fields) {
        StringBuilder row = new StringBuilder().append(System.currentTimeMillis());
        for (long field : fields) {
            row.append(' ').append(field);
        }
        try {
            file.write(row.append('\n').toString().getBytes(StandardCharsets.US_ASCII));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public void close() throws IOException {
        file.close();
    }
}
