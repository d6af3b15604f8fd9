package io.herald.tools.source;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.testkit.fuzz.FuzzTarget;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;

/** A pattern is rejected or usable, and a plain name matches itself. No directory is read. */
class FilePatternsFuzzTest extends FuzzTarget {
  private static final Pattern PLAIN = Pattern.compile("\\w[^*?\\[{\\\\/]*");

  @Override
  protected List<byte[]> samples() {
    return utf8(
        "app (1)+$.log", "/var/log/**/[a-c]?.{log,txt}", "**/x/../*.gz", "/{a,b/c}/[!d]\\*/e");
  }

  @Override
  protected boolean check(byte[] input) {
    String pattern = new String(input, UTF_8);
    FilePatterns patterns;
    try {
      patterns = new FilePatterns(List.of(pattern), List.of(pattern), List.of());
    } catch (IllegalArgumentException invalid) {
      return false;
    }
    if (PLAIN.matcher(pattern).matches()) {
      assertThat(patterns.isExcluded(Path.of("/var/log", pattern))).isTrue();
      assertThat(patterns.isExcluded(Path.of("/var/log", pattern + "x"))).isFalse();
    } else {
      patterns.isExcluded(Path.of("/var/log/a/b1.log"));
    }
    return true;
  }
}
