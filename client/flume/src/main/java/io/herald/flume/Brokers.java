package io.herald.flume;

import io.herald.client.ClientSettings;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import org.apache.flume.Context;

/** The broker addresses and client settings of a source or sink, from the agent's configuration. */
record Brokers(List<String> lookups, List<String> addresses, ClientSettings settings) {
  private static final String LOCAL_LOOKUP = "127.0.0.1:4161";
  private static final Pattern SEPARATOR = Pattern.compile("[,\\s]+");

  /**
   * Reads {@code lookup}, {@code brokers} and {@code settings.*}.
   *
   * @throws IllegalArgumentException if a setting is unknown or out of range
   */
  static Brokers of(Context context, ClientSettings defaults) {
    List<String> addresses = list(context, "brokers");
    List<String> lookups = list(context, "lookup");
    ClientSettings settings = defaults;
    for (Map.Entry<String, String> each : context.getSubProperties("settings.").entrySet()) {
      settings = settings.with(each.getKey(), each.getValue());
    }
    boolean isLocal = lookups.isEmpty() && addresses.isEmpty();
    return new Brokers(isLocal ? List.of(LOCAL_LOOKUP) : lookups, addresses, settings);
  }

  private static List<String> list(Context context, String property) {
    return SEPARATOR
        .splitAsStream(context.getString(property, ""))
        .filter(address -> !address.isEmpty())
        .toList();
  }

  String[] lookupArray() {
    return lookups.toArray(String[]::new);
  }

  String[] addressArray() {
    return addresses.toArray(String[]::new);
  }
}
