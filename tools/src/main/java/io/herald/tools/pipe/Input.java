package io.herald.tools.pipe;

import io.herald.common.tls.CertificateExpiry;
import java.io.IOException;
import java.time.Duration;
import java.util.List;

/** Source of the items of a pipe: topics, files, other programs. */
public interface Input {
  /**
   * Checks the options, without side effects: the input may never start.
   *
   * @throws Exception if they are invalid; the message is shown to the user
   */
  default void check() throws Exception {}

  /**
   * Starts offering items from the input's own threads. The input must limit its unacknowledged
   * items to keep memory bounded. A finite input calls {@link Feed#complete} after its last item.
   *
   * @throws Exception if it cannot start; the message is shown to the user
   */
  void start(Feed feed) throws Exception;

  /**
   * Stops offering items and returns when all have been acknowledged.
   *
   * @param timeout the maximum time to wait; zero if the output has ended
   */
  void close(Duration timeout);

  /**
   * When the certificates and CAs that it uses expire. Called periodically while the pipe runs.
   *
   * @throws IOException if a file has become unusable
   */
  default List<CertificateExpiry> certificates() throws IOException {
    return List.of();
  }
}
