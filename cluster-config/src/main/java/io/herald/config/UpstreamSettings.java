package io.herald.config;

import static io.herald.config.ValueType.ENDPOINT;
import static io.herald.config.ValueType.SWITCH;
import static io.herald.config.ValueType.listOf;

import java.util.List;
import java.util.Optional;

/**
 * The servers that a standalone console asks: flags of nsqadmin that {@code herald start} lacks.
 */
public record UpstreamSettings(
    List<Endpoint> upstreamLookupds, List<Endpoint> upstreamNsqds, boolean upstreamUnverified) {
  static final Setting<List<Endpoint>> UPSTREAM_LOOKUPDS =
      Setting.of("upstream-lookupds", listOf(ENDPOINT), List.of())
          .meaning(
              "HTTP address of an nsqlookupd or a Herald node (port 4161), which knows the nsqds;"
                  + " repeatable.");

  static final Setting<List<Endpoint>> UPSTREAM_NSQDS =
      Setting.of("upstream-nsqds", listOf(ENDPOINT), List.of())
          .meaning(
              "HTTP address of an nsqd or a Herald node (port 4151), if there is no nsqlookupd;"
                  + " repeatable.");

  static final Setting<Boolean> UPSTREAM_UNVERIFIED =
      Setting.of("upstream-unverified", SWITCH, false)
          .meaning("Accept every certificate of nsqds with HTTPS.");

  static final List<Setting<?>> ALL = Setting.of(UpstreamSettings.class);

  static Optional<Setting<?>> byName(String name) {
    return ALL.stream().filter(setting -> setting.name().equals(name)).findFirst();
  }
}
