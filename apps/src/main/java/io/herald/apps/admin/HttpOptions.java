package io.herald.apps.admin;

import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** The options of all commands that call a node at its nsqd HTTP port. */
class HttpOptions {
  private static final String HTTP = "--http";

  @Option(
      names = HTTP,
      paramLabel = "HOST:PORT",
      defaultValue = "127.0.0.1:4151",
      description = "HTTP address (nsqd API) of the node to contact. [${DEFAULT-VALUE}]")
  private String http;

  @Mixin private CallerOptions caller;

  /** A client for requests that involve only this node. */
  final NodeClient client() {
    return caller.client(HTTP, http);
  }
}
