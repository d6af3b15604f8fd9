package io.herald.config;

import static io.herald.config.RuntimeSettings.CHANNEL;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class OrderByTest {
  @ParameterizedTest
  @CsvSource({
    "none, ''",
    "KEY, key",
    "partition, partition",
    "publisher, publisher",
    "Header:Tenant:Id, header:Tenant:Id",
    "json:$.a.b, json:$.a.b"
  })
  void aValueIsStoredInItsNormalForm(String given, String stored) {
    assertThat(CHANNEL.checkGiven("order-by", given)).isEqualTo(stored);
    assertThat(OrderBy.parse(stored)).isEqualTo(OrderBy.parse(given));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "keys",
        "key:id",
        "header",
        "header:",
        "header: a",
        "header:a\nb",
        "json:",
        "json:a[*]"
      })
  void anErrorListsTheValidForms(String given) {
    assertThatThrownBy(() -> CHANNEL.checkGiven("order-by", given))
        .hasMessageStartingWith("order-by: must be key, partition, publisher, header:NAME, json:");
  }
}
