package io.herald.protocol.command;

import java.util.Set;

/**
 * The query parameters that Herald may ignore. Any other unknown parameter of a publish or a change
 * is rejected, because its sender expects an effect, such as a later delivery.
 */
public final class HarmlessParameters {
  /** Client libraries add {@code format=json} to each request. The others are meant for a proxy. */
  private static final Set<String> NAMES =
      Set.of("", "format", "access_token", "token", "api_key", "apikey");

  private HarmlessParameters() {}

  /** A name that begins with an underscore is never Herald's, like jQuery's cache buster. */
  public static boolean contains(String name) {
    return NAMES.contains(name) || name.startsWith("_");
  }
}
