package io.herald.node.nsqd;

import io.herald.broker.imports.ImportBatch;
import io.herald.broker.imports.ImportService;
import io.herald.broker.imports.ImportService.Status;
import io.herald.broker.imports.ImportService.StoreInfo;
import io.herald.broker.imports.ImportService.Target;
import java.io.IOException;

/** An {@link ImportService}, in this process or behind HTTP. Each call blocks. */
public interface ImportTarget {
  /** A failure after which the same call may succeed. */
  final class Unavailable extends IOException {
    private static final long serialVersionUID = 1L;

    public Unavailable(String message) {
      super(message);
    }
  }

  /** The store's data directory or address, for the operator. */
  String location();

  StoreInfo describe() throws IOException;

  Status status(Target target) throws IOException;

  /** Fails if the store is not the one with {@code siteId}. */
  void declare(String siteId, Target target, boolean pauses) throws IOException;

  /** Fails if the store is not the one with {@code siteId}. */
  void append(String siteId, Target target, String key, ImportBatch batch) throws IOException;
}
