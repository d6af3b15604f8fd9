package io.herald.broker.auth;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import javax.security.auth.x500.X500Principal;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Parsing the callers file, and looking up callers by credential. */
class CallerListTest {
  private static final String TOKEN = "herald_5eCret";
  private static final String HASH = BearerToken.hashText(TOKEN);

  @Test
  void aTokenIsFoundByItsHash() throws CallerFileException {
    CallerList list = list("# ours", "", "  orders-app   " + HASH + " publish *");

    assertThat(list.ofToken(TOKEN)).map(Caller::name).contains("orders-app");
    assertThat(list.ofToken(TOKEN + "x")).isEmpty();
    assertThat(list.ofToken("")).isEmpty();
    assertThat(list.ofToken(HASH)).isEmpty();
  }

  @Test
  void theHashMatchesSha256sum() {
    assertThat(BearerToken.hashText("abc"))
        .isEqualTo("sha256:ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad");
  }

  @Test
  void tokensAreLongAndNeverTheSame() {
    assertThat(BearerToken.random())
        .matches("herald_[\\w-]{43}")
        .isNotEqualTo(BearerToken.random());
  }

  @Test
  void administratorsHaveAllRolesAndPublishersCannotRead() throws CallerFileException {
    Caller publisher = caller("p " + HASH + " publish *");
    Caller both = caller("b " + HASH + " Read,publish *");
    Caller admin = caller("a " + HASH + " admin *");

    assertThat(publisher.may(Role.PUBLISH)).isTrue();
    assertThat(publisher.may(Role.READ)).isFalse();
    assertThat(both.may(Role.READ)).isTrue();
    assertThat(both.may(Role.ADMIN)).isFalse();
    for (Role role : Role.values()) {
      assertThat(admin.may(role)).isTrue();
    }
  }

  @Test
  void anExpressionMustMatchTheWholeTopic() throws CallerFileException {
    Caller limited = caller("l " + HASH + " publish orders billing[.].+");

    assertThat(limited.isLimited()).isTrue();
    assertThat(limited.mayUse("orders")).isTrue();
    assertThat(limited.mayUse("billing.eu")).isTrue();
    assertThat(limited.mayUse("orders-secret")).isFalse();
    assertThat(limited.mayUse("orders#ephemeral")).isFalse();
    assertThat(limited.mayUse("billing")).isFalse();
    assertThat(caller("u " + HASH + " publish *").mayUse("anything")).isTrue();
  }

  @Test
  void aCatastrophicBacktrackingPatternIsHarmless() throws CallerFileException {
    Caller limited = caller("l " + HASH + " publish (a+)+b");

    assertThat(limited.mayUse("a".repeat(60))).isFalse();
  }

  @Test
  void subjectsAreFoundByCommonOrDistinguishedName() throws CallerFileException {
    CallerList list =
        list("app cn:orders-app publish *", "\"ops\" \"dn:cn=Ops Team, o=Acme Inc\" admin *");

    assertThat(list.ofSubject(new X500Principal("CN=orders-app,OU=x,O=Other")))
        .map(Caller::name)
        .contains("app");
    assertThat(list.ofSubject(new X500Principal("CN=Ops Team,O=Acme Inc")))
        .map(Caller::name)
        .contains("ops");
    assertThat(list.ofSubject(new X500Principal("CN=Ops Team,O=Evil Inc"))).isEmpty();
    assertThat(list.ofSubject(new X500Principal("O=orders-app"))).isEmpty();
    assertThat(list.ofSubject(new X500Principal("O=\"x,CN=orders-app\",CN=other"))).isEmpty();
  }

  @Test
  void theLastOfSeveralCommonNamesCounts() throws CallerFileException {
    // RFC 2253 writes the last part of the certificate first.
    CallerList list = list("app cn:inner publish *");

    assertThat(list.ofSubject(new X500Principal("CN=inner,CN=outer,O=Acme"))).isPresent();
    assertThat(list.ofSubject(new X500Principal("CN=outer,CN=inner,O=Acme"))).isEmpty();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "a HASH read|has no topics. Add * after its roles",
        "a HASH read # *|has no topics",
        "a HASH read * x|cannot be combined",
        "a HASH read orders,# audit|cannot start with #",
        "a b/c HASH read *|second field must start with sha256:, cn: or dn:",
        "a! HASH read *|the name may only contain",
        "a HASH write *|roles must be publish, consume, monitor, read or admin",
        "a HASH read, *|roles must be publish, consume, monitor, read or admin",
        "a HASH read x(|invalid regular expression (missing closing )): x(",
        "a HASHff read *|64 hex digits",
        "a sha256:zz read *|64 hex digits",
        "a cn: read *|the subject is empty",
        "a dn:no-name read *|not a distinguished name",
        "a HASH \"read|a misplaced or unclosed double quote",
        "a HASH re\"ad\"|a misplaced or unclosed double quote"
      })
  void reportsTheNumberOfAnInvalidLine(String line, String problem) {
    assertThatThrownBy(() -> list("# first", line.replace("HASH", HASH)))
        .isInstanceOf(CallerFileException.class)
        .hasMessageStartingWith("line 2: ")
        .hasMessageContaining(problem);
  }

  @Test
  void aTokenInPlaceOfItsHashIsNotLogged() {
    for (String line : List.of("app TOKEN publish *", "app sha256:TOKEN publish *")) {
      assertThatThrownBy(() -> list(line.replace("TOKEN", TOKEN)))
          .isInstanceOf(CallerFileException.class)
          .hasMessageNotContaining(TOKEN);
    }
  }

  @Test
  void oneTokenBelongsToOneLine() {
    assertThatThrownBy(() -> list("a " + HASH + " read *", "b " + HASH + " admin *"))
        .hasMessage("line 2: an earlier line has the same token or subject");
  }

  @Test
  void aNameMayHaveSeveralTokensDuringRotation() throws CallerFileException {
    CallerList list = list("a " + HASH + " read *", "a " + BearerToken.hashText("new") + " read *");

    assertThat(list.ofToken("new")).map(Caller::name).contains("a");
    assertThat(list.ofToken(TOKEN)).map(Caller::name).contains("a");
  }

  @ParameterizedTest
  @ValueSource(strings = {"\n", "\r\n"})
  void noPrefixOfAFileGrantsMoreThanTheWholeFile(String newline) throws CallerFileException {
    String whole =
        String.join(
            newline,
            "# ours",
            "team " + HASH + " publish,read .*x orders-eu # \"the team",
            "narrow \"dn:CN=app,O=Acme\" read a",
            "wide cn:app admin *",
            "other cn:app2 read,consume a|.*x",
            "");
    Set<String> granted = grants(CallerList.parse(whole));

    int valid = 0;
    for (int length = 0; length < whole.length(); length++) {
      String prefix = whole.substring(0, length);
      try {
        assertThat(granted).as(prefix).containsAll(grants(CallerList.parse(prefix)));
        valid++;
      } catch (CallerFileException truncated) {
        assertThat(prefix).doesNotEndWith("\n");
      }
    }
    assertThat(valid).isGreaterThan(4);
  }

  /** Otherwise the certificate would get the wider grant from a file that ends in between. */
  @Test
  void aDistinguishedNameCannotNarrowAnEarlierCommonName() {
    assertThatThrownBy(() -> list("wide cn:App admin *", "narrow dn:CN=app,O=Acme read a"))
        .hasMessage("line 2: must come before the cn: line with its common name");
  }

  private static Set<String> grants(CallerList list) {
    Map<String, Optional<Caller>> callers = new HashMap<>(Map.of(TOKEN, list.ofToken(TOKEN)));
    for (String subject : List.of("CN=app,O=Acme", "CN=app", "CN=app2", "CN=a")) {
      callers.put(subject, list.ofSubject(new X500Principal(subject)));
    }
    Set<String> grants = new HashSet<>();
    callers.forEach(
        (who, caller) -> {
          for (Role role : Role.values()) {
            Stream.of("a", "x", "orders", "orders-eu", "payments")
                .filter(topic -> caller.isPresent() && caller.get().may(role, topic, "c"))
                .forEach(topic -> grants.add(who + " " + role + " " + topic));
          }
          caller.filter(it -> !it.isLimited()).ifPresent(it -> grants.add(who + " node"));
        });
    return grants;
  }

  private static CallerList list(String... lines) throws CallerFileException {
    return CallerList.parse(String.join("\n", lines) + "\n");
  }

  private static Caller caller(String line) throws CallerFileException {
    return list(line).ofToken(TOKEN).orElseThrow();
  }
}
