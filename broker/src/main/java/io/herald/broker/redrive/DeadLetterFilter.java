package io.herald.broker.redrive;

import io.herald.broker.inspect.MessageFilter;
import io.herald.broker.inspect.StoredMessage;
import io.herald.protocol.deadletter.DeadLetter;
import io.herald.protocol.deadletter.ReasonShape;
import java.util.Set;

/**
 * Selects the dead letters that meet all three conditions, for listing, counting and redriving.
 *
 * @param ids IDs of original messages or of dead letters; empty = any
 * @param reasons exact failure reasons, or their {@link ReasonShape}s; empty = any
 * @param content the condition on the original message
 */
public record DeadLetterFilter(Set<Long> ids, Set<String> reasons, MessageFilter.Matcher content) {
  boolean matches(DeadLetter letter, StoredMessage stored, ReasonShape.Cache shapes) {
    return (ids.isEmpty() || ids.contains(letter.id()) || ids.contains(stored.id()))
        && (reasons.isEmpty()
            || reasons.contains(letter.reason())
            || reasons.contains(shapes.of(letter.reason())))
        && content.matches(stored.original(letter));
  }
}
