package io.herald.testkit.fuzz;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.protocol.deadletter.DeadLetter;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/** Any body survives dead-lettering twice, also one that imitates a dead letter. */
class DeadLetterFuzzTest extends FuzzTarget {
  @Override
  protected List<byte[]> samples() {
    byte[] first = letterOf("café".getBytes(UTF_8), false).withKey("k").toJson();
    return List.of(
        first, letterOf(first, true).toJson(), letterOf(new byte[] {-1, 0}, false).toJson());
  }

  @Override
  protected boolean check(byte[] input) {
    if (input.length == 0) {
      return false;
    }
    byte[] once = letterOf(input, false).toJson();
    DeadLetter twice = DeadLetter.parse(letterOf(once, true).toJson()).orElseThrow();
    assertThat(twice.body()).isEqualTo(input);
    assertThat(twice.failed()).isEqualTo(once);
    Optional<DeadLetter> imitation = DeadLetter.parse(input);
    imitation.ifPresent(
        letter ->
            assertThat(DeadLetter.parse(letter.toJson()).orElseThrow().body())
                .isEqualTo(letter.body()));
    return imitation.isPresent();
  }

  private static DeadLetter letterOf(byte[] body, boolean isDeadLetter) {
    return DeadLetter.of("t", "c", 17, 1, 5, "timed out", Instant.EPOCH, body, isDeadLetter);
  }
}
