package io.herald.node.store;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class HeapSizeTest {
  private static final long MEBIBYTE = 1 << 20;

  @Test
  void warnsIfTheHeapLeavesTooLittleMemory() {
    assertThat(HeapSize.warning(1024 * MEBIBYTE, 1224 * MEBIBYTE, false)).isEmpty();
    assertThat(HeapSize.warning(1024 * MEBIBYTE, 1024 * MEBIBYTE, false))
        .hasValue(
            "the heap of 1024 MiB does not fit in 1024 MiB of memory, so the kernel will"
                + " kill the node when the heap fills up; set HERALD_HEAP=824m, or give the node more"
                + " memory");
  }

  @Test
  void acceptsTheLaunchersHeapOnASmallMachine() {
    assertThat(HeapSize.warning(64 * MEBIBYTE, 128 * MEBIBYTE, false)).isEmpty();
    assertThat(HeapSize.warning(256 * MEBIBYTE, 128 * MEBIBYTE, false).orElseThrow())
        .endsWith("; set HERALD_HEAP=64m, or give the node more memory");
  }

  @Test
  void aReplicatedNodeNeedsMore() {
    assertThat(HeapSize.warning(85 * MEBIBYTE, 256 * MEBIBYTE, true).orElseThrow())
        .startsWith("this node has 256 MiB of memory, but the replicated store needs at least 384");
    assertThat(HeapSize.warning(128 * MEBIBYTE, 384 * MEBIBYTE, true)).isEmpty();
    assertThat(HeapSize.warning(192 * MEBIBYTE, 512 * MEBIBYTE, true)).isEmpty();
    assertThat(HeapSize.warning(256 * MEBIBYTE, 512 * MEBIBYTE, true).orElseThrow())
        .contains("set HERALD_HEAP=212m");
  }

  @Test
  void doesNotWarnIfTheMemorySizeIsUnknown() {
    assertThat(HeapSize.warning(1024 * MEBIBYTE, 0, false)).isEmpty();
    assertThat(HeapSize.warning(1024 * MEBIBYTE, 0, true)).isEmpty();
  }
}
