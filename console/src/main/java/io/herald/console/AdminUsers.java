package io.herald.console;

import akka.http.javadsl.model.HttpHeader;
import akka.http.javadsl.model.HttpRequest;
import io.herald.config.ConsoleSettings;
import io.herald.http.response.HttpError;
import io.herald.http.route.HttpGate;
import io.herald.http.server.HttpRuntime;
import java.util.List;
import java.util.stream.StreamSupport;

/**
 * Decides who may make changes in the console, as nsqadmin does: with {@code --admin-user}, only
 * the users that the reverse proxy identifies in a header. The nodes' own access rules also apply.
 */
record AdminUsers(ConsoleSettings settings, HttpRuntime runtime) {
  /** Whether the sender of a request may make changes. */
  boolean include(HttpRequest request) {
    return settings.adminUser().isEmpty() || settings.adminUser().contains(named(request));
  }

  /** Fails with 403 unless the sender of a request may make changes. */
  void require(HttpRequest request) {
    if (!include(request)) {
      HttpGate.rejected(named(request), request, runtime, 403);
      throw new HttpError(403, "FORBIDDEN", "only users listed in --admin-user can make changes");
    }
  }

  /** The user in the header; empty if the header is unused, missing or duplicated. */
  String named(HttpRequest request) {
    List<String> values =
        StreamSupport.stream(request.getHeaders().spliterator(), false)
            .filter(each -> each.name().equalsIgnoreCase(settings.aclHttpHeader()))
            .map(HttpHeader::value)
            .toList();
    return settings.adminUser().isEmpty() || values.size() != 1 ? "" : values.get(0);
  }
}
