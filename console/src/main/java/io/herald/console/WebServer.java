package io.herald.console;

import io.herald.config.HeapBudget;
import io.herald.protocol.http.BoundedBody;
import io.herald.protocol.http.HttpUrl;
import io.herald.protocol.http.WholeAnswer;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;

/**
 * A server outside the cluster whose URL the settings name, with a password if it needs one.
 *
 * @param timeout until a request fails
 */
record WebServer(Supplier<HttpClient> client, String url, Duration timeout) {
  /** GETs what is below the URL. */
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
    return WholeAnswer.to(
        client.get(),
        request.build(),
        BoundedBody.upTo(AnswerMemory.bodyBytesMax(HeapBudget.CLIENTS)));
  }
}
