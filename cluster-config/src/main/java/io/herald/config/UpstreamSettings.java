package io.herald.config;

import static io.herald.config.ValueType.ENDPOINT;
import static io.herald.config.ValueType.SWITCH;
import static io.herald.config.ValueType.listOf;

import java.util.List;
import java.util.Optional;

/**
 * The servers that a standalone console queries. These are nsqadmin flags that {@code herald start}
 * does not have.
 */
public record UpstreamSettings(
    List<Endpoint> upstreamLookupds, List<Endpoint> upstreamNsqds, boolean upstreamUnverified) {
  static final Setting<List<Endpoint>> UPSTREAM_LOOKUPDS =
      Setting.of("upstream-lookupds", listOf(ENDPOINT).separatedByCommas(), List.of())
          .describedAs(
              "HTTP address of an nsqlookupd or a Herald node (port 4161) from which to"
                  + " discover nsqd instances; may be repeated.");

  static final Setting<List<Endpoint>> UPSTREAM_NSQDS =
      Setting.of("upstream-nsqds", listOf(ENDPOINT).separatedByCommas(), List.of())
          .describedAs(
              "HTTP address of an nsqd or a Herald node (port 4151), if there is no"
                  + " nsqlookupd; may be repeated.");

  static final Setting<Boolean> UPSTREAM_UNVERIFIED =
      Setting.of("upstream-unverified", SWITCH, false)
          .describedAs("Skip certificate verification when connecting to nsqd over HTTPS.");

  static final List<Setting<?>> ALL = Setting.of(UpstreamSettings.class);

  static Optional<Setting<?>> byName(String name) {
    return ALL.stream().filter(setting -> setting.name().equals(name)).findFirst();
  }
}
