package io.herald.console;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.herald.cluster.runtime.HeapBudget;
import io.herald.common.http.WebClient;
import io.herald.common.http.WebRequest;
import io.herald.common.http.WebResponse;
import io.herald.http.cluster.ResponseMemory;
import java.time.Duration;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;

/**
 * An external server whose URL is configured in the settings, including any password.
 *
 * @param timeout the request timeout
 */
record WebServer(Supplier<WebClient> client, String url, Duration timeout) {
  /** GETs a target relative to the URL. */
  CompletionStage<WebResponse> get(String target) {
    return send(new WebRequest(url.replaceFirst("/$", "") + target, timeout));
  }

  /** POSTs JSON to the URL. */
  CompletionStage<WebResponse> post(String json) {
    return send(new WebRequest(url, timeout).post("application/json", json.getBytes(UTF_8)));
  }

  private CompletionStage<WebResponse> send(WebRequest request) {
    return client.get().send(request.upTo(ResponseMemory.bodyBytesMax(HeapBudget.CLIENTS)));
  }
}
