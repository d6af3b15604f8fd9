package io.herald.broker.loop;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.util.concurrent.DefaultEventExecutor;
import io.netty.util.concurrent.EventExecutor;
import java.util.List;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class LoopWatchdogTest {
  private final EventExecutor loop = new DefaultEventExecutor();
  private final Semaphore unblock = new Semaphore(0);
  private final LoopWatchdog watchdog = new LoopWatchdog(List.of(loop));

  @AfterEach
  void stop() {
    unblock.release();
    var unused = loop.shutdownGracefully(0, 0, TimeUnit.SECONDS);
  }

  private void blockUntilTheLastCheck() {
    loop.execute(unblock::acquireUninterruptibly);
    for (int check = 0; check < LoopWatchdog.MISSED_CHECKS_MAX; check++) {
      assertThat(watchdog.check()).isEmpty();
    }
  }

  @Test
  void aLoopIsStuckOnlyIfItMissesAllChecksInARow() throws Exception {
    blockUntilTheLastCheck();
    unblock.release();
    loop.submit(() -> {}).get();

    blockUntilTheLastCheck();
    assertThat(watchdog.check()).containsSame(loop);
  }
}
