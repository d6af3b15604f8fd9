package io.herald.config;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.testkit.fuzz.FuzzTarget;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;

/**
 * A config file is rejected with a {@link SettingException}, or has the same values with CRLF. This
 * test is here because {@code cluster-config} does not depend on the test kit.
 */
class ConfigTextFuzzTest extends FuzzTarget {
  /** These would read other files or the environment. */
  private static final Pattern NOT_SELF_CONTAINED = Pattern.compile("include|\\$\\{(?!herald\\.)");

  @Override
  protected List<byte[]> samples() {
    return utf8(
        "herald {\n  node-name = 007 # why\n  tcp-address = \":4150\"\n  max-msg-size = ${herald.node-name}\n}\n",
        "herald.lookupd-tcp-address = [\"a:4160\", \"b:4160\"] // [\n",
        "# nsqd\ntcp_address = \":4150\"\nmsg_timeout = 60000\nnsqlookupd_tcp_addresses = [\"a:4160\"]\n[other]\nb = 'c'\n");
  }

  @Override
  protected int rounds() {
    return 200;
  }

  @Override
  protected boolean check(byte[] input) throws IOException {
    String text = new String(input, UTF_8).replace("\r", "");
    if (NOT_SELF_CONTAINED.matcher(text).find()) {
      return false;
    }
    Path file = Files.createTempFile("herald", ".conf");
    try {
      List<GivenValue> values = read(Files.writeString(file, text));
      assertThat(read(Files.writeString(file, text.replace("\n", "\r\n")))).isEqualTo(values);
      return !values.isEmpty();
    } finally {
      Files.delete(file);
    }
  }

  private static List<GivenValue> read(Path file) {
    SettingOrigin origin = SettingOrigin.file(SettingOrigin.Kind.CONFIG_FILE, "test", 1);
    try {
      ConfigText text =
          ConfigText.of(new GivenValue("config", "--config", List.of(file.toString()), origin));
      return text.isNsqdFile()
          ? new NsqdTomlSource(Program.NSQD, text, new ArrayList<>()).read()
          : new HoconSource(text, new ArrayList<>()).read();
    } catch (SettingException invalid) {
      return List.of();
    }
  }
}
