package io.herald.tools.sink;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.herald.common.http.WebClient;
import io.herald.common.http.WebRequest;
import io.herald.common.http.WebResponse;
import java.net.URI;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.regex.Pattern;

/**
 * Follows the redirects of a request that carries messages. A redirect may lead to a login page,
 * whose status 200 must not finish them. In doubt, they count as not delivered.
 */
final class HttpRedirects {
  private static final int REDIRECTS_MAX = 4;
  private static final int FOUND = 302;
  private static final int SEE_OTHER = 303;

  /** How much of a page is searched for a login form, in bytes. */
  private static final int PAGE_BYTES = 256 << 10;

  private static final Pattern LOGIN_PATH =
      Pattern.compile(
          "(?i)[/_-](log[-_]?[io]n|sign[-_]?in|sso|saml2?|o?auth2?|authori[sz]e|authenticate)\\b");

  /** Has a digit, but is not the version of an API that has moved. */
  private static final Pattern RESOURCE_ID = Pattern.compile("(?!v\\d)\\D*\\d.*");

  /** A mere link to a login is not one. */
  private static final Pattern LOGIN_FORM =
      Pattern.compile(
          "(?i)type=[\"']?password"
              + "|<(html|body|title|h1|form|button)[^<>]{0,200}>[^<]{0,200}\\b(log|sign)[- ]?in\\b");

  private HttpRedirects() {}

  /** Returns the response to the messages, which is the first redirect if none received them. */
  static CompletionStage<WebResponse> send(WebClient client, WebRequest request) {
    return client
        .sendDirectly(request)
        .thenCompose(
            first ->
                follow(client, request, first, REDIRECTS_MAX)
                    .thenApply(
                        last -> last == first || hasReceivedMessage(first, last) ? last : first));
  }

  private static CompletionStage<WebResponse> follow(
      WebClient client, WebRequest request, WebResponse response, int left) {
    Optional<URI> to = location(response).filter(uri -> left > 0 && mayRepeat(response, uri));
    return to.isEmpty()
        ? CompletableFuture.completedStage(response)
        : client
            .send(request.redirected(to.get()))
            .thenCompose(next -> follow(client, request, next, left - 1));
  }

  /** Empty unless the response is a redirect; a step from HTTPS to HTTP does not count. */
  private static Optional<URI> location(WebResponse response) {
    String scheme = response.uri.getScheme();
    return response
        .header("Location")
        .filter(any -> response.status / 100 == 3)
        .map(response.uri::resolve)
        .filter(to -> "https".equals(to.getScheme()) || scheme.equals(to.getScheme()));
  }

  /**
   * Servers also send 302 after they have processed a POST, so it is repeated only where merely the
   * scheme, the port or a slash differs. Only 307 and 308 invite a body to another host.
   */
  private static boolean mayRepeat(WebResponse response, URI to) {
    boolean isGet = response.method.equals("GET");
    URI from = response.uri;
    return !leadsToLogin(from, to)
        && switch (response.status) {
          case 307, 308 -> true;
          case 301 -> isGet || isSameHost(from, to);
          case FOUND ->
              isGet || (isSameHost(from, to) && isSameResource(from, to) && !to.equals(from));
          case SEE_OTHER -> isGet;
          default -> false;
        };
  }

  private static boolean hasReceivedMessage(WebResponse first, WebResponse last) {
    boolean hasMessage =
        !first.method.equals("GET") || Objects.equals(first.uri.getQuery(), last.uri.getQuery());
    return hasMessage && (isSameResource(first.uri, last.uri) || !HttpFaults.isWebPage(last));
  }

  /**
   * Whether the response points to the result of a processed POST, as a 303 does (RFC 9110,
   * 15.4.4). Proxies send the same status for a login, so this looks at where it leads.
   */
  static CompletionStage<Boolean> confirms(
      WebClient client, WebRequest post, WebResponse response) {
    return CompletableFuture.completedStage(response)
        .thenCompose(
            redirect ->
                namesResult(redirect)
                    ? isResult(client, post, redirect, redirect, REDIRECTS_MAX)
                    : CompletableFuture.completedStage(false))
        .exceptionally(invalidLocation -> false);
  }

  /** Web frameworks use 302 in the same way, as from /orders to /orders/1. */
  private static boolean namesResult(WebResponse response) {
    URI from = response.uri;
    String parent = path(from).replaceFirst("/?$", "/");
    boolean isChild =
        location(response)
            .filter(to -> isSameHost(from, to) && path(to).startsWith(parent))
            .filter(to -> RESOURCE_ID.matcher(path(to).substring(parent.length())).matches())
            .isPresent();
    boolean isBelowRoot = path(from).length() > 1;
    return response.method.equals("POST")
        && (response.status == SEE_OTHER || (response.status == FOUND && isChild && isBelowRoot));
  }

  private static CompletionStage<Boolean> isResult(
      WebClient client, WebRequest post, WebResponse first, WebResponse redirect, int left) {
    URI posted = first.uri;
    URI to = redirect.uri.resolve(redirect.header("Location").orElse(""));
    if (left == 0 || leadsToLogin(posted, to)) {
      return CompletableFuture.completedStage(false);
    }
    boolean isOwn = isSameHost(posted, to);
    // The result of a 303 may be missing or broken, although the server has processed the POST.
    boolean isTrusted = isOwn && first.status == SEE_OTHER;
    if (location(redirect).isEmpty()) { // nothing that can be requested safely
      return CompletableFuture.completedStage(isTrusted);
    }
    if (isOwn && isSameResource(posted, to) && !to.equals(posted)) { // such as to HTTPS
      return CompletableFuture.completedStage(false);
    }
    return client
        .send(post.resultAt(to).keeping(PAGE_BYTES))
        .handle(
            (page, unreachable) -> {
              if (unreachable != null) {
                return CompletableFuture.completedStage(isTrusted);
              }
              return page.status / 100 == 3
                  ? isResult(client, post, first, page, left - 1)
                  : CompletableFuture.completedStage(
                      (isTrusted || page.status / 100 == 2) && !mayBeLogin(page, isOwn));
            })
        .thenCompose(next -> next);
  }

  private static boolean mayBeLogin(WebResponse page, boolean isOwn) {
    // An API's token may allow only writing.
    boolean isForbidden = page.status == 403 && (!isOwn || HttpFaults.isWebPage(page));
    if (page.status == 401 || page.status == 407 || isForbidden) {
      return true;
    }
    return HttpFaults.isWebPage(page)
        && (!isOwn || LOGIN_FORM.matcher(new String(page.body, ISO_8859_1)).find());
  }

  private static boolean leadsToLogin(URI from, URI to) {
    return LOGIN_PATH.matcher(path(to)).find() && !LOGIN_PATH.matcher(path(from)).find();
  }

  private static boolean isSameResource(URI from, URI to) {
    return Objects.equals(from.getQuery(), to.getQuery())
        && path(from).replace("/", "").equals(path(to).replace("/", ""));
  }

  private static String path(URI uri) {
    return Objects.requireNonNullElse(uri.getPath(), "");
  }

  /** {@link URI#getHost} is null for a name with an underscore. */
  private static boolean isSameHost(URI from, URI to) {
    return host(from).equalsIgnoreCase(host(to));
  }

  private static String host(URI uri) {
    return String.valueOf(uri.getRawAuthority()).replaceFirst(":\\d*$", "");
  }
}
