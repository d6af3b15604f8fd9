package io.herald.http.response;

import static com.fasterxml.jackson.annotation.JsonInclude.Include.NON_ABSENT;
import static com.fasterxml.jackson.annotation.JsonInclude.Include.NON_EMPTY;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonUnwrapped;
import io.herald.broker.inspect.SelectForReplay.Omitted;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * {@code POST /channel/replay}.
 *
 * @param duplicates the copies that an earlier request with the same key has stored
 * @param next the {@code skip} value for the next page
 */
public record Replayed(
    TopicName topic,
    ChannelName channel,
    boolean isDryRun,
    long replayed,
    long duplicates,
    @JsonUnwrapped Omitted omitted,
    boolean more,
    @JsonInclude(NON_ABSENT) Optional<String> next,
    @JsonInclude(NON_EMPTY) List<String> warnings) {
  /** Treats a missing list as empty, because the JSON omits empty lists. */
  public Replayed {
    warnings = warnings == null ? List.of() : warnings;
  }

  /** Adds a later page, which determines where to continue. */
  public Replayed plus(Replayed later) {
    return new Replayed(
        topic,
        channel,
        isDryRun,
        replayed + later.replayed,
        duplicates + later.duplicates,
        omitted.plus(later.omitted),
        later.more,
        later.next,
        Stream.concat(warnings.stream(), later.warnings.stream()).distinct().toList());
  }
}
