package io.herald.console;

import io.herald.cluster.runtime.HeapBudget;
import io.herald.common.http.BoundedBody;
import io.herald.common.http.HttpUrl;
import io.herald.common.http.ResponseDeadline;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;

/**
 * An external server whose URL is configured in the settings, including any password.
 *
 * @param timeout the request timeout
 */
record WebServer(Supplier<HttpClient> client, String url, Duration timeout) {
  /** GETs a target relative to the URL. */
  CompletionStage<HttpResponse<byte[]>> get(String target) {
    return send(request(url.replaceFirst("/$", "") + target).GET());
  }

  /** POSTs JSON to the URL. */
  CompletionStage<HttpResponse<byte[]>> post(String json) {
    return send(
        request(url)
            .header("Content-Type", "application/json")
            .POST(HttpRequest.BodyPublishers.ofString(json)));
  }

  private HttpRequest.Builder request(String target) {
    return HttpUrl.request(target).timeout(timeout);
  }

  private CompletionStage<HttpResponse<byte[]>> send(HttpRequest.Builder request) {
    return ResponseDeadline.to(
        client.get(),
        request.build(),
        BoundedBody.upTo(ResponseMemory.bodyBytesMax(HeapBudget.CLIENTS)));
  }
}
