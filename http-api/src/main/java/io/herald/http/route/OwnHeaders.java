package io.herald.http.route;

import akka.http.javadsl.model.HttpHeader;
import io.herald.common.text.Printable;
import io.herald.http.operation.Access;
import io.herald.http.response.HttpError;
import io.herald.protocol.command.PublishParameters;

/** The request headers named {@code Herald-*}. Their sender expects an effect, like a delay. */
final class OwnHeaders {
  private static final int SHOWN_MAX = 64;

  private OwnHeaders() {}

  /** Rejects a request to publish or consume that has one which its route would ignore. */
  static void check(Exchange exchange, Access access) {
    if (access != Access.PUBLISH && access != Access.CONSUME) {
      return;
    }
    String ofPublish = exchange.isOtlp() ? "Herald-Topic" : PublishParameters.KEY_HEADER;
    for (HttpHeader header : exchange.request().getHeaders()) {
      boolean isKnown = access == Access.PUBLISH && header.name().equalsIgnoreCase(ofPublish);
      if (header.lowercaseName().startsWith("herald-") && !isKnown) {
        throw new HttpError(
            400, "BAD_OPTION - " + Printable.of(header.name(), SHOWN_MAX) + ": unknown header");
      }
    }
  }
}
