package io.herald.multijvm;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Simulates a machine on which a node cannot load its io_uring library, such as one with a noexec
 * /tmp.
 */
@HeraldOnly("has one way to use sockets")
@Tag("long")
class WithoutIoUringTest {
  private static final LaunchOptions NO_LIBRARY =
      LaunchOptions.defaults().withJavaOption("-Dio.netty.native.workdir=/proc");

  @Test
  void aNodeStillStarts() throws Exception {
    try (BrokerProcess node = BrokerProcess.start(NO_LIBRARY)) {
      assertThat(node.logged("transport")).singleElement().asString().endsWith(" nio");
      assertThat(node.logged("WARN", "ERROR")).isEmpty();
    }
  }

  @Test
  void aNodeThatRequiresIoUringReportsWhyItIsUnavailable() {
    FailedStart.expect(
        NO_LIBRARY.withHerald("--transport", "io_uring"),
        "--transport=io_uring is not available on this machine: ");
  }
}
