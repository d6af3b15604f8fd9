package io.herald.broker.auth;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.broker.auth.AuthServers.AuthFailure;
import io.herald.common.text.RegexSet;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Parsing and validation of an auth server's JSON response. */
class AuthResponseTest {
  private static AuthGrant parse(String json) throws AuthFailure {
    return AuthGrant.parse(json.getBytes(UTF_8));
  }

  private static AuthGrant withTopic(String regex) throws AuthFailure {
    return parse(
        "{\"ttl\":1,\"authorizations\":[{\"topic\":\""
            + regex.replace("\\", "\\\\")
            + "\",\"channels\":[\".*\"],\"permissions\":[\"publish\"]}]}");
  }

  @Test
  void everyFieldIsReadAndTheCaseOfKeysDoesNotMatter() throws AuthFailure {
    AuthGrant grant =
        parse(
            """
            {"TTL": 3600, "identity": "ann", "Identity_URL": "http://ann", "unheard": [1],
             "authorizations": [
               {"Topic": "^a$", "channels": [".*"], "PERMISSIONS": ["publish"], "more": {}},
               {"topic": "^b$", "channels": [".*"], "permissions": ["subscribe", "publish"]}]}
            """);
    assertThat(grant.ttl()).isEqualTo(Duration.ofHours(1));
    assertThat(grant.caller().name()).isEqualTo("ann");
    assertThat(grant.identityUrl()).isEqualTo("http://ann");
    assertThat(grant.caller().permissions()).hasSize(2);
    assertThat(grant.caller().may(Role.PUBLISH, "a", "")).isTrue();
    assertThat(grant.caller().may(Role.CONSUME, "b", "c")).isTrue();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "{\"ttl\":1}",
        "{\"ttl\":1,\"authorizations\":null,\"identity\":null,\"identity_url\":null}",
        "{\"ttl\":1,\"authorizations\":[]}"
      })
  void aResponseWithoutAuthorizationsAllowsNothing(String json) throws AuthFailure {
    AuthGrant grant = parse(json);
    assertThat(grant.caller().name()).isEmpty();
    assertThat(grant.identityUrl()).isEmpty();
    assertThat(grant.caller().permissions()).isEmpty();
    assertThat(grant.caller().may(Role.PUBLISH, "a", "")).isFalse();
    assertThat(grant.caller().may(Role.CONSUME, "a", "c")).isFalse();
  }

  @Test
  void anEntryWithoutChannelsOrPermissionsCountsAndAllowsNothing() throws AuthFailure {
    AuthGrant grant =
        parse(
            "{\"ttl\":1,\"authorizations\":[{\"topic\":\"\",\"permissions\":[\"publish\"]},"
                + "{\"topic\":\"\",\"channels\":[\"\"],\"permissions\":null}]}");
    assertThat(grant.caller().permissions()).hasSize(2);
    assertThat(grant.caller().may(Role.PUBLISH, "a", "")).isFalse();
  }

  @Test
  void theTtlIsCappedAtOneYear() throws AuthFailure {
    assertThat(parse("{\"ttl\":9223372036854775807}").ttl()).isEqualTo(Duration.ofDays(365));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "",
        "null",
        "[]",
        "7",
        "\"ttl\"",
        "x",
        "{",
        "{\"ttl\":1} {}",
        "{}",
        "{\"ttl\":0}",
        "{\"ttl\":-1}",
        "{\"ttl\":null}",
        "{\"ttl\":\"1\"}",
        "{\"ttl\":1.5}",
        "{\"ttl\":1e3}",
        "{\"ttl\":true}",
        "{\"ttl\":[1]}",
        "{\"ttl\":9223372036854775808}",
        "{\"ttl\":1,\"identity\":7}",
        "{\"ttl\":1,\"identity\":[\"a\"]}",
        "{\"ttl\":1,\"identity_url\":true}",
        "{\"ttl\":1,\"authorizations\":{}}",
        "{\"ttl\":1,\"authorizations\":\"\"}",
        "{\"ttl\":1,\"authorizations\":[7]}",
        "{\"ttl\":1,\"authorizations\":[null]}",
        "{\"ttl\":1,\"authorizations\":[\"\"]}",
        "{\"ttl\":1,\"authorizations\":[{\"channels\":[\"\"],\"permissions\":[\"publish\"]}]}",
        "{\"ttl\":1,\"authorizations\":[{\"topic\":null}]}",
        "{\"ttl\":1,\"authorizations\":[{\"topic\":7}]}",
        "{\"ttl\":1,\"authorizations\":[{\"topic\":\"a\",\"channels\":\"c\"}]}",
        "{\"ttl\":1,\"authorizations\":[{\"topic\":\"a\",\"channels\":[null]}]}",
        "{\"ttl\":1,\"authorizations\":[{\"topic\":\"a\",\"channels\":[7]}]}",
        "{\"ttl\":1,\"authorizations\":[{\"topic\":\"a\",\"channels\":[true]}]}",
        "{\"ttl\":1,\"authorizations\":[{\"topic\":\"a\",\"channels\":[[\"c\"]]}]}",
        "{\"ttl\":1,\"authorizations\":[{\"topic\":\"a\",\"permissions\":\"publish\"}]}",
        "{\"ttl\":1,\"authorizations\":[{\"topic\":\"a\",\"permissions\":[null]}]}",
        "{\"ttl\":1,\"authorizations\":[{\"topic\":\"a\",\"permissions\":[\"PUBLISH\"]}]}",
        "{\"ttl\":1,\"authorizations\":[{\"topic\":\"a\",\"permissions\":[\"admin\"]}]}",
        "{\"ttl\":1,\"authorizations\":[{\"topic\":\"(\"}]}",
        "{\"ttl\":1,\"authorizations\":[{\"topic\":\"a\",\"channels\":[\"a\",\"[\"]}]}",
        "{\"ttl\":1,\"authorizations\":[{\"topic\":\"(?=a)\"}]}" // valid in Java, but not in Go
      })
  void aMalformedResponseIsInvalid(String json) {
    assertThatThrownBy(() -> parse(json))
        .isInstanceOf(AuthFailure.class)
        .hasMessageStartingWith("returned ")
        .hasNoCause();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "((a{1000}){1000}){1000}",
        "(a{1000})\\Q\\E{1000}",
        "(a{1000})(?i){1000}",
        "(a?){1000}(b?){1000}",
        "(a{1000}){99999999999999999999}"
      })
  void nestedRepetitionsAreRejectedBeforeCompilation(String regex) {
    assertThatThrownBy(() -> withTopic(regex))
        .isInstanceOf(AuthFailure.class)
        .hasMessageStartingWith("returned an invalid regex: too large");
  }

  @Test
  void regexLengthIsLimited() throws AuthFailure {
    String longest = "a|b".repeat(RegexSet.OPERATORS_MAX);
    assertThat(withTopic(longest).caller().may(Role.PUBLISH, "xbax", "")).isTrue();
    assertThat(withTopic("x".repeat(RegexSet.LENGTH_MAX)).caller().may(Role.PUBLISH, "x", ""))
        .isFalse();
    for (String tooLarge :
        new String[] {
          longest + "|c",
          "x".repeat(RegexSet.LENGTH_MAX + 1),
          "(".repeat(RegexSet.GROUPS_MAX + 1) + ")".repeat(RegexSet.GROUPS_MAX + 1)
        }) {
      assertThatThrownBy(() -> withTopic(tooLarge))
          .hasMessageStartingWith("returned an invalid regex: too large");
    }
  }

  /** Matching at the maximum recursion depth must not overflow the stack. */
  @ParameterizedTest
  @ValueSource(strings = {"a?", "a*", "(a?)", "(|a)", "(a*|b*)", "(a?){2}", "a{0,9}"})
  void theLargestRegexesCanBeMatched(String part) throws AuthFailure {
    int most = 1;
    int tooMany = 10_000;
    while (tooMany - most > 1) {
      int middle = (most + tooMany) / 2;
      if (isAccepted(part.repeat(middle))) {
        most = middle;
      } else {
        tooMany = middle;
      }
    }
    assertThat(most).isBetween(2, 9_998);
    assertThat(withTopic(part.repeat(most)).caller().may(Role.PUBLISH, "a".repeat(64), ""))
        .isTrue();
    assertThat(
            withTopic(part.repeat(most - 1) + "$").caller().may(Role.PUBLISH, "a".repeat(64), ""))
        .isTrue();
  }

  private static boolean isAccepted(String regex) {
    try {
      withTopic(regex);
      return true;
    } catch (AuthFailure tooLarge) {
      return false;
    }
  }

  @Test
  void regexesShareOneLimitAndDuplicatesCountOnce() throws AuthFailure {
    StringBuilder different = new StringBuilder("{\"ttl\":1,\"authorizations\":[");
    StringBuilder same = new StringBuilder(different);
    for (int n = 0; n < 20_000; n++) {
      different.append(n == 0 ? "" : ",").append("{\"topic\":\"^t").append(n).append("$\"}");
      same.append(n == 0 ? "" : ",").append("{\"topic\":\"^t$\",\"channels\":[\".*\"]}");
    }
    assertThat(parse(same.append("]}").toString()).caller().permissions()).hasSize(20_000);
    assertThatThrownBy(() -> parse(different.append("]}").toString()))
        .hasMessageStartingWith("returned an invalid regex: too large");
  }
}
