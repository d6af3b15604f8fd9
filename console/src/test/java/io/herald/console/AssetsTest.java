package io.herald.console;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import akka.http.javadsl.model.HttpRequest;
import io.herald.http.response.HttpError;
import org.junit.jupiter.api.Test;

class AssetsTest {
  private final Assets assets = new Assets("/");

  @Test
  void onlyFilesThatExistStayInMemory() {
    HttpRequest request = HttpRequest.GET("/");
    assertThat(assets.page(request).status().intValue()).isEqualTo(200);
    for (int i = 0; i < 100; i++) {
      String unknown = i + ".js";
      assertThatThrownBy(() -> assets.file(request, unknown))
          .isInstanceOfSatisfying(
              HttpError.class, error -> assertThat(error.status()).isEqualTo(404));
    }
    assertThat(assets.loadedCount()).isEqualTo(1);
  }

  @Test
  void aFileHasOnePath() {
    HttpRequest request = HttpRequest.GET("/");
    for (String path : new String[] {"./index.html", "../web/index.html", "lib//x.js"}) {
      assertThatThrownBy(() -> assets.file(request, path)).as(path).isInstanceOf(HttpError.class);
    }
  }
}
