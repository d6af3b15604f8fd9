package io.herald.persistence.serialization;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.persistence.serialization.Codec.VarintReader;
import io.herald.persistence.serialization.Codec.VarintWriter;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

class RecordCodecsTest {
  private enum Colour {
    RED,
    BLUE
  }

  private record Point(long x, int y) {}

  private record Everything(
      long number,
      int small,
      boolean flag,
      String text,
      Colour colour,
      Point point,
      List<Point> points,
      Set<String> names,
      Map<String, Point> places,
      SortedMap<String, String> words) {}

  /** The same record in an older and a newer release. */
  private record Before(long a, String b) {}

  private record After(long a, String b, List<Point> c, Point d) {}

  /** A record that must not be empty, and a later release that adds a component of this type. */
  record Named(String name) {
    Named {
      if (name.isEmpty()) {
        throw new IllegalArgumentException("no name");
      }
    }
  }

  private record AfterWithName(long a, String b, Named c) {}

  private final RecordCodecs codecs = new RecordCodecs(Map.of());

  private byte[] write(Object value) {
    VarintWriter out = new VarintWriter();
    codecs.of(value.getClass()).write(value, out);
    return out.toByteArray();
  }

  private <T> T read(Class<T> type, byte[] bytes) {
    VarintReader in = new VarintReader(bytes);
    T read = type.cast(codecs.of(type).read(in));
    in.expectEnd();
    return read;
  }

  @Test
  void everyComponentTypeRoundTrips() {
    Everything all =
        new Everything(
            -1,
            Integer.MIN_VALUE,
            true,
            "tëxt",
            Colour.BLUE,
            new Point(Long.MAX_VALUE, 0),
            List.of(new Point(1, 2), new Point(0, 0)),
            Set.of("one"),
            Map.of("here", new Point(5, 6)),
            new TreeMap<>(Map.of("b", "", "a", "x")));
    assertThat(read(Everything.class, write(all))).isEqualTo(all);
  }

  @Test
  void emptyComponentsUseNoBytes() {
    assertThat(write(new Before(0, ""))).containsExactly(0);
    assertThat(write(new Before(0, "x"))).containsExactly(0b10, 1, 'x');
  }

  @Test
  void componentsCanBeAppendedToARecord() {
    assertThat(read(After.class, write(new Before(7, "x"))))
        .isEqualTo(new After(7, "x", List.of(), new Point(0, 0)));
  }

  @Test
  void aComponentThatCannotBeEmptyCannotBeAdded() {
    assertThatThrownBy(() -> read(AfterWithName.class, write(new Before(7, "x"))))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessage("AfterWithName lacks component 2");
  }

  @Test
  void componentsFromALaterReleaseAreNotDroppedSilently() {
    byte[] later = write(new After(7, "x", List.of(new Point(1, 1)), new Point(0, 0)));
    assertThatThrownBy(() -> read(Before.class, later))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessage("Before has components that this release does not support");
  }

  private record WithInstant(Instant at) {}

  @Test
  void aTypeWithoutACodecIsRejectedAtStartup() {
    assertThatThrownBy(() -> codecs.of(WithInstant.class))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("no codec for class java.time.Instant");
  }
}
