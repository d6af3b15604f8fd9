package io.herald.common.http;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class BrowserCheckTest {
  private final BrowserCheck check =
      new BrowserCheck(List.of("shop.example"), List.of("own.example"), Runnable::run);

  /** Columns: method, Host, other headers; the result for a linkable and for any other route. */
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          # not browsers: curl, Python's requests, PowerShell, Node.js, Deno, Go after a redirect
          GET  | lb.example | user-agent=curl/8.5.0                                  | ok | ok
          GET  | lb.example | accept-encoding=gzip, deflate                          | ok | ok
          GET  | lb.example | user-agent=Mozilla/5.0 (Windows NT) PowerShell/7.4     | ok | ok
          GET  | lb.example | accept-language=* & sec-fetch-mode=cors                | ok | ok
          GET  | lb.example | accept-language=* & accept-encoding=gzip, br           | ok | ok
          GET  | lb.example | referer=http://other.example/                          | ok | ok
          POST | nsqd:4151  | accept-language=en                                     | ok | ok
          # DNS rebinding, also by a page that disguises its requests
          GET  | page.example | user-agent=Mozilla/5.0 (X11) Gecko/20100101          | HOST | ORIGIN
          GET  | page.example | accept-language=en & referer=http://page.example/    | HOST | HOST
          GET  | page.example | user-agent=curl & accept-language=                   | HOST | ORIGIN
          GET  | page.example | accept-language=* & accept-encoding=gzip, deflate    | HOST | ORIGIN
          GET  | page.example | accept-language=* & accept-encoding=identity         | HOST | ORIGIN
          POST | page.example | origin=http://page.example                           | HOST | HOST
          # another site's script or form
          POST | 10.0.0.1 | origin=http://page.example                               | ORIGIN | ORIGIN
          POST | 10.0.0.1 | origin=null                                              | ORIGIN | ORIGIN
          GET  | 10.0.0.1 | origin=http://page.example                               | ORIGIN | ORIGIN
          POST | localhost:1 | origin=http://localhost:2 & sec-fetch-site=same-site  | ORIGIN | ORIGIN
          GET  | localhost | sec-fetch-site=cross-site & sec-fetch-mode=no-cors      | ORIGIN | ORIGIN
          # another site's link or, over plain HTTP, image
          GET  | localhost | sec-fetch-site=cross-site & sec-fetch-mode=navigate     | ok | ORIGIN
          GET  | 10.0.0.1 | accept-language=en & referer=http://page.example/10.0.0.1 | ok | ORIGIN
          GET  | 10.0.0.1 | accept-language=en                                       | ok | ORIGIN
          # the user, the server's own page, and an allowed site
          GET  | localhost | sec-fetch-site=none & sec-fetch-mode=navigate           | ok | ok
          GET  | [::1]:1 | accept-language=en & referer=http://[::1]:1/topics?a=b    | ok | ok
          POST | own.example:1 | origin=http://own.example:1                         | ok | ok
          POST | nsqd:4151 | origin=https://shop.example & sec-fetch-site=cross-site | ok | ok
          """)
  void onlyOtherSitesPagesAreRejected(
      String method, String host, String others, String linkable, String guarded) {
    Map<String, String> headers = new HashMap<>(Map.of("host", host));
    for (String each : others.split(" & ", -1)) {
      headers.put(each.split("=", 2)[0], each.split("=", 2)[1]);
    }
    assertThat(result(method, headers, true)).as("linkable").isEqualTo(linkable);
    assertThat(result(method, headers, false)).as("not linkable").isEqualTo(guarded);
  }

  private String result(String method, Map<String, String> headers, boolean isLinkable) {
    return check
        .check(method, name -> Optional.ofNullable(headers.get(name)), isLinkable)
        .map(rejection -> rejection.code().replace("FOREIGN_", ""))
        .orElse("ok");
  }
}
