package io.herald.config;

import java.util.List;
import java.util.regex.Pattern;

/** The settings that no source may ignore, because the server would then be unprotected. */
final class SecuritySettings {
  static final List<String> CLUSTER = List.of("cluster-secret", "cluster-tls-path");

  /** The names of the settings that protect a server from its clients, and their misspellings. */
  private static final Pattern NAME =
      Pattern.compile(
          "(http-client-)?tls(-.*)?|auth(-.*)?|admin-users?|acl-http-header|allow-config-from-cidr");

  private SecuritySettings() {}

  /** Whether this name and value ask for protection from clients. */
  static boolean isSet(String name, String text) {
    return NAME.matcher(name).matches() && !text.matches("(?i)|none|false");
  }

  /** The message omits the value, which may be a secret. */
  static SettingException unsupported(String written, SettingOrigin origin, String program) {
    return new SettingException(
        "%s (%s): %s does not support this security setting; remove it, or see herald start --help-all"
            .formatted(written, origin, program));
  }
}
