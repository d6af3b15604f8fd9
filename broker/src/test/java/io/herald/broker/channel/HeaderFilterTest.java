package io.herald.broker.channel;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.api.HeaderFilter;
import io.herald.broker.api.HeaderFilter.Condition;
import io.herald.broker.api.HeaderFilter.Kind;
import io.herald.broker.api.Subscriber;
import io.herald.broker.stats.ClientIdentity;
import io.herald.broker.stats.ClientStats;
import io.herald.protocol.message.Headers;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Checks each rule against the behavior of Youzan's nsqd (nsqd/ext_filter.go). */
class HeaderFilterTest {
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "EQUAL | shop      | shop      | true",
        "EQUAL | shop      | shops     | false",
        "REGEX | ^s.*p$    | shop      | true",
        "REGEX | ho        | shop      | true",
        "REGEX | ^h        | shop      | false",
        "GLOB  | s*        | shop      | true",
        "GLOB  | s?op      | shop      | true",
        "GLOB  | s?op      | stoop     | false",
        "GLOB  | {a,sh}op  | shop      | true",
        "GLOB  | {a,b}op   | shop      | false",
        "GLOB  | a,b       | a,b       | true",
        "GLOB  | [a-s]hop  | shop      | true",
        "GLOB  | [!s]hop   | shop      | false",
        "GLOB  | a.c       | abc       | false",
        "GLOB  | \\*op     | shop      | false",
        "GLOB  | \\*op     | *op       | true"
      })
  void aHeaderIsCompared(Kind kind, String pattern, String value, boolean isWanted) {
    List<Condition> conditions = List.of(new Condition(kind, "tenant", pattern));
    Map<String, String> headers = Map.of("tenant", value);
    var filter = new HeaderFilter("", conditions, false, false);
    assertThat(filter.compile().test(headers)).isEqualTo(isWanted);
    assertThat(filter.compile().test(Map.of())).as("without the header").isFalse();
    var inverse = new HeaderFilter("", conditions, false, true);
    assertThat(inverse.compile().test(headers)).isEqualTo(!isWanted);
    assertThat(inverse.compile().test(Map.of())).isTrue();
  }

  @Test
  void aWildcardMatchesALineBreak() {
    var glob = new HeaderFilter("", List.of(new Condition(Kind.GLOB, "a", "x*")), false, false);
    assertThat(glob.compile().test(Map.of("a", "x\ny"))).isTrue();
  }

  @Test
  void multipleConditionsCanRequireAllOrAny() {
    List<Condition> two =
        List.of(new Condition(Kind.EQUAL, "a", "1"), new Condition(Kind.EQUAL, "b", "2"));
    assertThat(new HeaderFilter("", two, true, false).compile().test(Map.of("b", "2"))).isTrue();
    assertThat(new HeaderFilter("", two, false, false).compile().test(Map.of("b", "2"))).isFalse();
    assertThat(new HeaderFilter("", two, false, false).compile().test(Map.of("a", "1", "b", "2")))
        .isTrue();
  }

  private static Subscriber consumer(HeaderFilter filter, int sampleRate) {
    ClientIdentity identity = new ClientIdentity("c", "h", "", sampleRate, "", "");
    ClientStats stats = new ClientStats("h:1", identity, Instant.EPOCH);
    return new Subscriber(1, null, stats, 1000, Headers.Layout.NONE, filter, false, false, false);
  }

  private static Subscriber tagged(String tag) {
    return consumer(new HeaderFilter(tag, List.of(), false, false), 0);
  }

  @Test
  void taggedMessagesAreReservedWhileAConsumerHasTheTag() {
    var filters = new ConsumerFilters();
    Subscriber any = consumer(HeaderFilter.NONE, 0);
    assertThat(filters.add(any)).isZero();
    assertThat(filters.add(consumer(HeaderFilter.NONE, 10))).isPositive();
    assertThat(filters.isAny()).as("sampling is no filter").isFalse();
    filters.remove(consumer(HeaderFilter.NONE, 10));
    int red = filters.add(tagged("red"));
    assertThat(filters.add(tagged("red"))).isEqualTo(red);
    assertThat(filters.isAny()).isTrue();
    String headers = Headers.toJson(Map.of(HeaderFilter.TAG, "red"));
    assertThat(filters.passed(headers)).isEqualTo(1L << red);
    assertThat(filters.passed("")).as("has no tag").isEqualTo(1);
    filters.remove(tagged("red"));
    assertThat(filters.passed(headers)).isEqualTo(1L << red);
    filters.remove(tagged("red"));
    assertThat(filters.passed(headers)).isEqualTo(1);
    filters.remove(any);
    assertThat(filters.passed(headers)).as("there is no consumer").isZero();
  }

  @Test
  void thereCanBe62FiltersInAdditionToUnfilteredConsumers() {
    var filters = new ConsumerFilters();
    for (int n = 0; n < 62; n++) {
      assertThat(filters.hasRoomFor(tagged("t" + n))).isTrue();
      assertThat(filters.add(tagged("t" + n))).isBetween(1, 62);
    }
    assertThat(filters.hasRoomFor(tagged("red"))).isFalse();
    assertThat(filters.hasRoomFor(tagged("t5"))).isTrue();
    assertThat(filters.hasRoomFor(consumer(HeaderFilter.NONE, 0))).isTrue();
  }

  @Test
  void theRegexesOfAChannelShareOneLimit() {
    var filters = new ConsumerFilters();
    for (int n = 0; n < 4; n++) {
      assertThat(filters.hasRoomFor(matching("a{0,120}" + n))).isTrue();
      filters.add(matching("a{0,120}" + n));
    }
    assertThat(filters.hasRoomFor(matching("a{0,120}b"))).isFalse();
    assertThat(filters.hasRoomFor(matching("^shop"))).isTrue();
  }

  private static Subscriber matching(String regex) {
    var condition = new Condition(Kind.REGEX, "a", regex);
    return consumer(new HeaderFilter("", List.of(condition), false, false), 0);
  }
}
