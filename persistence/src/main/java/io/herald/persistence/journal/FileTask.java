package io.herald.persistence.journal;

import java.io.IOException;

/** Work on files that has no result. */
public interface FileTask {
  void run() throws IOException;
}
