package io.herald.console;

import static org.assertj.core.api.Assertions.assertThat;

import akka.http.javadsl.model.HttpRequest;
import akka.http.javadsl.model.headers.RawHeader;
import io.herald.config.Settings;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Sessions expire. The cookie used to be the token itself, which stays valid. */
class SessionsTest {
  private final AtomicLong nanoTime = new AtomicLong(-5);
  private final Sessions sessions =
      new Sessions(
          Settings.ofFlags("--console-idle-timeout=10m", "--console-login-timeout=1h").console(),
          nanoTime::get);

  private HttpRequest login(String token) {
    String cookie = sessions.begin(token, true).value();
    assertThat(cookie)
        .doesNotContain(token)
        .endsWith("; Path=/; HttpOnly; SameSite=Strict; Secure");
    return HttpRequest.create()
        .addHeader(RawHeader.create("Cookie", "other=1; " + cookie.replaceAll(";.*", "")));
  }

  private void pass(Duration time) {
    nanoTime.addAndGet(time.toNanos());
  }

  @Test
  void aLogoutEndsTheSessionAndNoOther() {
    HttpRequest here = login("secret");
    HttpRequest there = login("secret");
    assertThat(sessions.token(here)).contains("secret");

    assertThat(sessions.end(here).value()).contains("=; ").endsWith("; Max-Age=0");

    assertThat(sessions.token(here)).isEmpty();
    assertThat(sessions.token(there)).contains("secret");
  }

  @Test
  void anIdleSessionExpires() {
    HttpRequest person = login("secret");
    pass(Duration.ofMinutes(9));
    assertThat(sessions.token(person)).contains("secret");
    pass(Duration.ofMinutes(9));
    assertThat(sessions.token(person)).contains("secret");
    pass(Duration.ofMinutes(10));
    assertThat(sessions.token(person)).isEmpty();
  }

  @Test
  void anActiveSessionEventuallyExpires() {
    HttpRequest person = login("secret");
    for (int i = 0; i < 7; i++) {
      assertThat(sessions.token(person)).contains("secret");
      pass(Duration.ofMinutes(9));
    }
    assertThat(sessions.token(person)).isEmpty();
  }

  @Test
  void evictsTheLeastRecentlyUsedSession() {
    HttpRequest other = login("other");
    List<HttpRequest> people =
        Stream.generate(() -> login("secret")).limit(Sessions.LOGINS_MAX).toList();
    sessions.token(people.get(0));
    login("secret");

    assertThat(sessions.token(other)).contains("other");
    assertThat(people).filteredOn(person -> sessions.token(person).isEmpty()).hasSize(1);
    assertThat(sessions.token(people.get(1))).isEmpty();
  }
}
