package io.herald.broker.auth;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.nio.file.StandardOpenOption.CREATE_NEW;
import static java.nio.file.StandardOpenOption.WRITE;

import io.herald.common.file.FileStatus;
import io.herald.common.text.TextFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The token with which other machines administer a node that has no {@code --auth}. It is the
 * content of a file, and a missing file is created with a new token. While the file is unusable,
 * the previous token stays in effect, at first a random one, so a node also starts on a full disk.
 */
final class AdminToken {
  private static final Logger LOG = LoggerFactory.getLogger(AdminToken.class);
  static final int LENGTH_MIN = 32;
  private static final int LENGTH_MAX = 1024;

  private final Path file;
  private volatile String value = BearerToken.random();
  private boolean isFirstLoad = true;
  private boolean hasWarned;

  /** Does not use the file yet, because its directory may not exist. */
  AdminToken(Path file) {
    this.file = file.toAbsolutePath().normalize();
  }

  /** Loads the file that an operator has named, which must be usable. */
  static AdminToken read(Path file) throws CallerFileException {
    AdminToken token = new AdminToken(file);
    try {
      token.load();
    } catch (IOException unusable) {
      throw new CallerFileException("--admin-token-file " + token.problem(unusable));
    }
    return token;
  }

  Path file() {
    return file;
  }

  String value() {
    return value;
  }

  /** Applies a changed or deleted file. Blocks. */
  synchronized void reload() {
    try {
      load();
      hasWarned = false;
    } catch (IOException unusable) {
      if (!hasWarned) {
        LOG.warn(
            "The admin token file {}; keeping the previous token, and retrying", problem(unusable));
      }
      hasWarned = true;
    }
  }

  private void load() throws IOException {
    // A crash can leave the file empty. Later, an empty file is one that an operator is writing.
    if (isFirstLoad && FileStatus.isRegularFile(file) && Files.size(file) == 0) {
      Files.delete(file);
    }
    isFirstLoad = false;
    if (!FileStatus.exists(file)) {
      create();
    }
    String text = TextFile.read(file).strip();
    if (text.length() < LENGTH_MIN || text.length() > LENGTH_MAX || !text.matches("[!-~]+")) {
      throw new IOException(
          ("%s must contain %d to %d printable ASCII characters without spaces; generate them with"
                  + " openssl rand -hex 16")
              .formatted(file, LENGTH_MIN, LENGTH_MAX));
    }
    value = text;
  }

  private void create() throws IOException {
    var ownerOnly =
        PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------"));
    try (FileChannel out = FileChannel.open(file, Set.of(CREATE_NEW, WRITE), ownerOnly)) {
      try {
        ByteBuffer line = US_ASCII.encode(BearerToken.random() + "\n");
        while (line.hasRemaining()) {
          out.write(line);
        }
        out.force(false);
      } catch (IOException full) {
        Files.delete(file);
        throw full;
      }
    }
  }

  private String problem(IOException failure) {
    String message = String.valueOf(failure.getMessage());
    return failure instanceof FileSystemException || !message.startsWith(file.toString())
        ? "%s cannot be read or created (%s)".formatted(file, failure.getClass().getSimpleName())
        : message;
  }
}
