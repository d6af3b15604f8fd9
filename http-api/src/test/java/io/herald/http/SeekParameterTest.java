package io.herald.http;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.broker.seek.SeekTarget;
import io.herald.http.response.HttpError;
import io.herald.protocol.message.MessageId;
import java.time.Instant;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SeekParameterTest {
  @Test
  void aTargetIsAPositionAnOffsetATimeOrAMessage() {
    assertThat(SeekParameter.parse("to", "beginning")).isEqualTo(SeekTarget.BEGINNING);
    assertThat(SeekParameter.parse("to", "end")).isEqualTo(SeekTarget.END);
    assertThat(SeekParameter.parse("to", "offset:0")).isEqualTo(SeekTarget.offset(0));
    assertThat(SeekParameter.parse("to", "offset:281474976710655"))
        .isEqualTo(SeekTarget.offset(MessageId.OFFSET_MAX));
    assertThat(SeekParameter.parse("to", "id:000200000000002a"))
        .isEqualTo(SeekTarget.message(2, 42, 0));
  }

  @Test
  void aTimeNeedsNoPrefix() {
    SeekTarget time = SeekTarget.time(Instant.parse("2026-11-26T09:30:00.250Z"));
    assertThat(SeekParameter.parse("to", "2026-11-26T09:30:00.250Z")).isEqualTo(time);
    assertThat(SeekParameter.parse("to", "1795685400250")).isEqualTo(time);
    assertThat(SeekParameter.parse("to", "1795685400.25")).isEqualTo(time);
    assertThat(SeekParameter.parse("to", "timestamp:1795685400250")).isEqualTo(time);
    assertThat(SeekParameter.parse("to", "timestamp:2026-11-26T09:30:00.250Z")).isEqualTo(time);
    assertThat(SeekParameter.parse("to", "timestamp:2026-11-26T10:30:00.25+01:00")).isEqualTo(time);
    assertThat(SeekParameter.parse("to", "timestamp:0")).isEqualTo(SeekTarget.time(Instant.EPOCH));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "''              | to: must be beginning, end, offset:N, id:ID",
        "Beginning       | to: must be beginning",
        "offset          | to: must be beginning",
        "offset:         | to: must be beginning",
        "somewhere:3     | to: must be beginning",
        "offset:-1       | to=offset:N: must be 0 to 281474976710655",
        "offset:281474976710656 | to=offset:N: must be 0 to 281474976710655",
        "offset:99999999999999999999 | to=offset:N: must be 0 to 281474976710655",
        "offset:1x       | to=offset:N: must be 0 to 281474976710655",
        "timestamp:x     | to=timestamp:T: must be a time from 1970 to 2261: 10m or 2d (ago),",
        "timestamp:-1    | to=timestamp:T: must be a time from 1970 to 2261",
        "timestamp:999999999999999999999 | to=timestamp:T: this number is ambiguous",
        "20261126        | to: this number is ambiguous",
        "timestamp:2026-11-32 | to=timestamp:T: must be a time from 1970 to 2261",
        "timestamp:1969-12-31T23:59:59Z | to=timestamp:T: must be a time from 1970 to 2261",
        "id:42           | to=id:ID: must be the 16 hex digits of a message ID",
        "id:00020000000000zz | to=id:ID: must be the 16 hex digits",
        "id:f00200000000002a | to=id:ID: must be the 16 hex digits",
      })
  void anythingElseIsRejectedWithTheParameterAndItsRange(String text, String message) {
    assertThatThrownBy(() -> SeekParameter.parse("to", text))
        .isInstanceOfSatisfying(HttpError.class, error -> assertThat(error.status()).isEqualTo(400))
        .hasMessageStartingWith(message);
  }

  @Test
  void parsesYouzanBodies() {
    assertThat(SeekParameter.ofYouzan("timestamp:1795685400"))
        .isEqualTo(SeekTarget.time(Instant.ofEpochSecond(1_795_685_400)));
    assertThat(SeekParameter.ofYouzan("msgcount:17\n")).isEqualTo(SeekTarget.count(17));
    assertThat(SeekParameter.ofYouzan("virtual_queue:9")).isEqualTo(SeekTarget.offset(9));
    assertThat(SeekParameter.ofYouzan("special:-1")).isEqualTo(SeekTarget.END);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "''             | position: must be timestamp:SECONDS, msgcount:N, virtual_queue:OFFSET"
            + " or special:-1",
        "end            | position: must be timestamp:SECONDS, msgcount:N, virtual_queue:OFFSET"
            + " or special:-1",
        "offset:4       | position: must be timestamp:SECONDS, msgcount:N, virtual_queue:OFFSET"
            + " or special:-1",
        "special:0      | special: must be -1 (the end)",
        "msgcount:-1    | msgcount:N: must be 0 to 281474976710655",
        "timestamp:1795685400250 | timestamp:SECONDS: must be 0 to 9214646400",
      })
  void rejectsUnsupportedYouzanTargets(String body, String message) {
    assertThatThrownBy(() -> SeekParameter.ofYouzan(body))
        .isInstanceOfSatisfying(HttpError.class, error -> assertThat(error.status()).isEqualTo(400))
        .hasMessage(message);
  }
}
