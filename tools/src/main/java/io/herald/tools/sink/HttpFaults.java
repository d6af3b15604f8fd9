package io.herald.tools.sink;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.herald.common.http.WebResponse;
import io.herald.tools.pipe.Fault;
import io.herald.tools.pipe.Output;
import java.io.IOException;
import java.util.regex.Pattern;

/** Tells what an HTTP error is about, for all outputs that use HTTP. */
final class HttpFaults {
  /** How much of a response's body is examined, in bytes. */
  static final int EXCERPT_BYTES = 2 << 10;

  private static final Pattern WEB_PAGE = Pattern.compile("(?i)<(!doctype )?html");

  private HttpFaults() {}

  /** Classifies a response that is not a success. */
  static Fault of(WebResponse response) {
    boolean isMessageInUrl = response.method.equals("GET");
    return switch (response.status) {
      case 400 -> isDenial(response) ? Fault.DESTINATION : Fault.SUSPECT;
        // A firewall may forbid a single message because of its content.
      case 403 -> isDenial(response) ? Fault.DESTINATION : Fault.UNANSWERED;
      case 413, 422 -> Fault.MESSAGE;
      case 414 -> isMessageInUrl ? Fault.MESSAGE : Fault.DESTINATION;
      case 404 -> isMessageInUrl ? Fault.EITHER : Fault.DESTINATION;
      case 409, 431, 500 -> Fault.EITHER;
      case 408, 502, 504 -> Fault.UNANSWERED; // a proxy reports a timeout or a closed connection
      default -> Fault.DESTINATION;
    };
  }

  /** The exception that fails a whole write after this response. */
  static Exception exception(WebResponse response, String reason) {
    return switch (of(response)) {
      case MESSAGE -> new Output.RejectedException(reason);
      case SUSPECT -> new Output.BadRequestException(reason);
      case EITHER -> new Output.ServerErrorException(reason);
      case UNANSWERED -> new Output.UnansweredException(reason);
      case DESTINATION, NONE -> new IOException(reason + remedy(response));
    };
  }

  /** Advice to append to the description of a response; may be empty. */
  static String remedy(WebResponse response) {
    return response.status / 100 == 3
        ? "; check the credentials, or use the URL that the server redirects to"
        : "";
  }

  private static boolean isDenial(WebResponse response) {
    return response.header("WWW-Authenticate").isPresent();
  }

  /** Whether the response is a page for a browser, such as a login form. */
  static boolean isWebPage(WebResponse response) {
    return WEB_PAGE.matcher(excerpt(response)).find();
  }

  private static String excerpt(WebResponse response) {
    byte[] body = response.body;
    return new String(body, 0, Math.min(EXCERPT_BYTES, body.length), ISO_8859_1);
  }
}
