package io.herald.broker.shard;

import io.herald.broker.request.BrokerException;
import io.herald.broker.request.Settlement;
import io.herald.broker.stats.ClientStats;
import io.herald.broker.wire.FrameSlice;
import io.herald.protocol.message.MessageBatch.Deferrals;
import java.lang.reflect.RecordComponent;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import java.util.stream.IntStream;

/** Renders a message and all its components as text, for comparison. */
final class Shown {
  private Shown() {}

  static String of(Object value) throws ReflectiveOperationException {
    if (value instanceof byte[] bytes) {
      return Arrays.toString(bytes);
    } else if (value instanceof FrameSlice slice) {
      byte[] bytes = Arrays.copyOfRange(slice.array(), slice.from(), slice.to());
      return slice.count() + Arrays.toString(bytes);
    } else if (value instanceof Settlement settlement) {
      return of(
          IntStream.range(0, settlement.size())
              .mapToObj(
                  n ->
                      settlement.kind(n)
                          + " "
                          + settlement.offset(n)
                          + " "
                          + settlement.argument(n)
                          + settlement.why(n))
              .toList());
    } else if (value instanceof Deferrals deferrals) {
      return of(
          IntStream.range(0, deferrals.size())
              .mapToObj(n -> deferrals.offset(n) + " " + deferrals.dueMillis(n))
              .toList());
    } else if (value instanceof ClientStats stats) {
      return String.join(
          " ",
          stats.remoteAddress(),
          stats.connectedAt().toString(),
          stats.identity().toString(),
          stats.auth().toString(),
          stats.transport().toString(),
          stats.phase().toString());
    } else if (value instanceof BrokerException rejection) {
      return rejection.reason() + " " + rejection.getMessage();
    } else if (value instanceof Collection<?> all) {
      List<String> shown = new ArrayList<>();
      for (Object each : all) {
        shown.add(of(each));
      }
      if (value instanceof Set) {
        shown.sort(null); // it has no inherent order
      }
      return shown.toString();
    } else if (value instanceof Record) {
      return ofRecord(value);
    }
    return value.toString();
  }

  private static String ofRecord(Object value) throws ReflectiveOperationException {
    StringBuilder shown = new StringBuilder(value.getClass().getSimpleName()).append('(');
    for (RecordComponent component : value.getClass().getRecordComponents()) {
      component.getAccessor().setAccessible(true);
      shown.append(component.getName()).append('=');
      shown.append(of(component.getAccessor().invoke(value))).append("; ");
    }
    return shown.append(')').toString();
  }
}
