package io.herald.broker.tls;

import java.io.IOException;
import java.nio.file.Path;

/** A key or certificate file cannot be used. The message names the file and the reason. */
public final class TlsFileException extends Exception {
  private static final long serialVersionUID = 1L;

  /** For an exception whose message already names the file. */
  TlsFileException(IOException cause) {
    super(cause.getMessage(), cause);
  }

  TlsFileException(Path file, String problem) {
    super(file + ": " + problem);
  }

  TlsFileException(Path file, String problem, Throwable cause) {
    super(file + ": " + problem, cause);
  }
}
