package io.herald.http.stats;

import static io.herald.broker.stats.Count.DEAD_LETTERED;
import static io.herald.broker.stats.Count.DEFERRED;
import static io.herald.broker.stats.Count.IN_FLIGHT;
import static io.herald.broker.stats.Count.OLDEST;

import com.fasterxml.jackson.annotation.JsonProperty;
import io.herald.broker.stats.Count;
import io.herald.broker.stats.Counts;
import java.util.concurrent.TimeUnit;

/** The values that the sums of topics and channels have in common. */
public interface Unfinished {
  Counts ofChannels();

  @JsonProperty
  default long inFlight() {
    return ofChannels().value(IN_FLIGHT);
  }

  @JsonProperty
  default long deferred() {
    return ofChannels().value(DEFERRED);
  }

  @JsonProperty
  default long deadLettered() {
    return ofChannels().value(DEAD_LETTERED);
  }

  /** {@link Count#OLDEST} in Unix milliseconds. */
  @JsonProperty
  default long oldestAt() {
    return TimeUnit.NANOSECONDS.toMillis(ofChannels().value(OLDEST));
  }
}
