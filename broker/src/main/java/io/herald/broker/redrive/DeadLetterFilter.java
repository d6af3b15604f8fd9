package io.herald.broker.redrive;

import io.herald.protocol.deadletter.DeadLetter;
import io.herald.protocol.text.ByteSearch;
import java.util.Optional;
import java.util.Set;

/**
 * Selects the dead letters that meet all three conditions.
 *
 * @param ids IDs of original messages or of dead letters; empty = any
 * @param reasons exact failure reasons; empty = any
 * @param contains a string that the body must contain; empty = any
 */
public record DeadLetterFilter(Set<Long> ids, Set<String> reasons, Optional<String> contains) {
  public static final DeadLetterFilter ANY =
      new DeadLetterFilter(Set.of(), Set.of(), Optional.empty());

  boolean matches(DeadLetter letter, long letterId) {
    return (ids.isEmpty() || ids.contains(letter.id()) || ids.contains(letterId))
        && (reasons.isEmpty() || reasons.contains(letter.reason()))
        && (contains.isEmpty() || contains(letter.body(), contains.get()));
  }

  /** Compares bytes, so that binary bodies can be searched as well. */
  private static boolean contains(byte[] body, String text) {
    return text.length() <= body.length && new ByteSearch(text).isIn(body, 0, body.length);
  }
}
