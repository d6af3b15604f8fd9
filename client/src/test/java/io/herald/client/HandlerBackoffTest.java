package io.herald.client;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class HandlerBackoffTest {
  @Test
  void pausesDoubleWithFailuresAndHalveWithSuccesses() {
    HandlerBackoff backoff = new HandlerBackoff(1, 10, () -> 1);
    assertThat(backoff.allowed(200)).isEqualTo(200);
    fail(backoff, 9);
    assertThat(backoff.failed("last")).isEqualTo(2);
    assertThat(backoff.allowed(200)).isZero();
    assertThat(backoff.failed("last"))
        .as("a failure during the pause changes nothing")
        .isEqualTo(-1);
    backoff.resume();
    assertThat(backoff.allowed(200)).as("one message tries").isEqualTo(1);
    assertThat(backoff.failed("last")).isEqualTo(4);
    backoff.resume();
    assertThat(backoff.failed("last")).isEqualTo(8);
    backoff.resume();
    assertThat(backoff.failed("last")).as("16 would be too long").isEqualTo(8);
    backoff.resume();
    assertThat(backoff.succeeded()).isEqualTo(4);
    backoff.resume();
    assertThat(backoff.succeeded()).isEqualTo(2);
    backoff.resume();
    assertThat(backoff.succeeded()).isZero();
    assertThat(backoff.allowed(200)).isEqualTo(200);
    assertThat(backoff.isCalm()).isTrue();
  }

  @Test
  void isolatedFailuresDoNotTriggerBackoff() {
    HandlerBackoff backoff = new HandlerBackoff(1, 10, () -> 1);
    for (int n = 0; n < 100; n++) {
      fail(backoff, 9);
      assertThat(backoff.isCalm()).as("the next success counts").isFalse();
      assertThat(backoff.succeeded()).isEqualTo(-1);
      assertThat(backoff.allowed(200)).isEqualTo(200);
    }
  }

  private static void fail(HandlerBackoff backoff, int times) {
    for (int n = 0; n < times; n++) {
      assertThat(backoff.failed("message " + n)).isEqualTo(-1);
    }
  }

  /**
   * In an ordered topic, for example, no other message is delivered until they are dead-lettered.
   */
  @Test
  void repeatedFailuresOfAFewMessagesDoNotTriggerBackoff() {
    HandlerBackoff backoff = new HandlerBackoff(1, 10, () -> 1);
    for (int n = 0; n < 10; n++) {
      fail(backoff, 9);
    }
    assertThat(backoff.allowed(200)).isEqualTo(200);
  }

  @Test
  void aZeroMaximumDisablesBackoff() {
    HandlerBackoff never = new HandlerBackoff(1, 0, () -> 1);
    assertThat(never.failed("last")).isEqualTo(-1);
    assertThat(never.allowed(5)).isEqualTo(5);
    HandlerBackoff tooShort = new HandlerBackoff(100, 50, () -> 1);
    fail(tooShort, 9);
    assertThat(tooShort.failed("last")).isEqualTo(-1);
    assertThat(tooShort.allowed(5)).isEqualTo(5);
  }
}
