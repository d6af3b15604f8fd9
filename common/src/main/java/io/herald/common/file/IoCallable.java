package io.herald.common.file;

import java.io.IOException;

/** Blocking work that returns a result, or fails with an I/O error. */
public interface IoCallable<T> {
  T run() throws IOException;
}
