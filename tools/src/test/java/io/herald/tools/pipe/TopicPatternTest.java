package io.herald.tools.pipe;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.herald.protocol.name.TopicName;
import java.util.Map;
import org.junit.jupiter.api.Test;

class TopicPatternTest {
  @Test
  void fieldsBecomePartsOfAValidName() {
    Map<String, String> values = Map.of("app", "postfix/smtpd", "long", "x".repeat(100));
    assertThat(new TopicPattern("logs").name(values::get)).isEqualTo("logs");
    assertThat(new TopicPattern("logs.{app}").name(values::get)).isEqualTo("logs.postfix-smtpd");
    assertThat(new TopicPattern("{host}.{app}").name(values::get)).isEqualTo("none.postfix-smtpd");
    String cut = new TopicPattern("{long}.{app}#ephemeral").name(values::get);
    assertThat(TopicName.isValid(cut)).isTrue();
    assertThat(cut).startsWith("xxx").endsWith(".#ephemeral");
  }

  @Test
  void aPatternThatCannotFormAValidNameIsRejected() {
    assertThatIllegalArgumentException().isThrownBy(() -> new TopicPattern("a b"));
    assertThatIllegalArgumentException().isThrownBy(() -> new TopicPattern("a.{b"));
    assertThatIllegalArgumentException().isThrownBy(() -> new TopicPattern(""));
    assertThatIllegalArgumentException().isThrownBy(() -> new TopicPattern("a".repeat(65)));
  }
}
