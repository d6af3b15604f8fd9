package io.herald.protocol.deadletter;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ReasonShapeTest {
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '~',
      textBlock =
          """
          timed out | timed out
          HTTP 503 for order 404 | HTTP 503 for order <*>
          HTTP/1.1 400, status code: 429 | HTTP/1.1 400, status code: 429
          status:502 or status 50211 | status:502 or status <*>
          order 17 not found. | order <*> not found.
          total -1,234.50 after 30ms | total <*> after <*>
          no user 550e8400-e29b-41d4-a716-446655440000 | no user <*>
          commit deadbeef of cus_9aXk | commit <*> of <*>
          dial tcp 10.0.0.7:5432: rejected | dial tcp <*>: rejected
          dial [fe80::1]:80 | dial [<*>]:<*>
          mail to zoë.b@example.com bounced | mail to <*> bounced
          GET https://shop/a?b=c failed | GET <*> failed
          open /var/a.txt: read/write error | open <*>: read/write error
          can't find 'O'Brien' or "a \\" b" or `c` | can't find <*> or <*> or <*>
          expired at 2027-01-01T00:58:06.123+01:00 | expired at <*>
          expired on Fri, 01 Jan 2027 00:58:06 GMT | expired on <*> GMT
          a.s3.S3Exception: declined:51 id=7 | a.s3.S3Exception: declined:<*> id=<*>
          {"error":"declined","id":7} | {"error":"declined","id":<*>}
          订单17不存在 | 订单<*>不存在
          """)
  void replacesValuesAndKeepsTheCause(String reason, String shape) {
    assertThat(ReasonShape.of(reason)).isEqualTo(shape);
  }

  /** Nodes merge their groups by the shape of each group's name. */
  @Test
  void aShapeIsItsOwnShape() {
    long seed = Long.getLong("seed", 1);
    Random random = new Random(seed);
    String[] parts = "a x 7 <*> < > * \" ' ` \\ $ : :// / @ , { . - Jan Error é".split(" ", -1);
    for (int n = 0; n < 5000; n++) {
      StringBuilder reason = new StringBuilder();
      random
          .ints(12, 0, parts.length + 4)
          .forEach(at -> reason.append(at < parts.length ? parts[at] : " "));
      String shape = ReasonShape.of(reason.toString());
      assertThat(ReasonShape.of(shape)).as("seed %d", seed).isEqualTo(shape);
    }
  }

  @Test
  void theCacheGivesTheSameShapes() {
    long seed = Long.getLong("seed", 1);
    Random random = new Random(seed);
    String[] parts = {"a", "0", "7", "503", "903", " ", " ", ":", "HTTP ", "Status:", "Error", "'"};
    ReasonShape.Cache cache = new ReasonShape.Cache();
    for (int n = 0; n < 5000; n++) {
      StringBuilder text = new StringBuilder();
      random.ints(1 + n % 4, 0, parts.length).forEach(at -> text.append(parts[at]));
      String reason = text.toString();
      assertThat(cache.of(reason))
          .as("seed %d: %s", seed, reason)
          .isEqualTo(ReasonShape.of(reason));
    }
  }

  @Test
  void longReasonsDoNotOverflowTheStack() {
    for (String part : List.of("\\\"", "a.", "1 ", "a'", " 'a")) {
      assertThat(ReasonShape.of("\"'" + part.repeat(10_000))).isNotEmpty();
    }
  }
}
