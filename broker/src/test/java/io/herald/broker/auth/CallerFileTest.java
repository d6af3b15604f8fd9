package io.herald.broker.auth;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.config.AuthSettings;
import io.herald.testkit.CapturedLog;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The callers file: validation at startup, and reloading. */
@Isolated("reads or changes the log of the whole JVM")
class CallerFileTest {
  private final CapturedLog log = CapturedLog.of(CallerFile.class);
  @TempDir private Path directory;
  private Path path;

  @BeforeEach
  void choosePath() {
    path = directory.resolve("callers");
  }

  @AfterEach
  void stopListening() {
    log.close();
  }

  @Test
  void newContentAppliesOnceItIsStable() throws Exception {
    CallerFile file = write("a", "first");

    write("a", "second");
    file.reloadIfChanged();
    assertThat(file.callers().ofToken("first")).isPresent();
    file.reloadIfChanged();
    assertThat(file.callers().ofToken("first")).isEmpty();
    assertThat(file.callers().ofToken("second")).isPresent();
    assertThat(log.lines()).containsExactly("reloaded the changed callers file " + path);
  }

  @Test
  void invalidContentIsIgnoredAndLoggedOnce() throws Exception {
    CallerFile file = write("a", "first");

    Files.writeString(path, "a sha256:half");
    look(file, 5);
    assertThat(file.callers().ofToken("first")).isPresent();
    assertThat(file.isUnusable()).isTrue();
    assertThat(log.lines())
        .containsExactly(
            "cannot use the changed callers file, keeping the previous callers: --auth-file "
                + path
                + " line 1: needs a name, a credential, roles, and topic patterns or * for all topics");

    write("a", "second");
    look(file, 2);
    assertThat(file.callers().ofToken("second")).isPresent();
    assertThat(file.isUnusable()).isFalse();
  }

  @Test
  void aDeletedFileChangesNothing() throws Exception {
    CallerFile file = write("a", "first");

    Files.delete(path);
    look(file, 3);
    assertThat(file.callers().ofToken("first")).isPresent();
    assertThat(log.lines())
        .singleElement()
        .satisfies(line -> assertThat(line).endsWith("does not exist"));
  }

  /** Removing the last line revokes the last token. */
  @ParameterizedTest
  @ValueSource(strings = {"", "# no callers\n", "app cn:app read *\n"})
  void aFileWithoutTokensRejectsAllCallers(String content) throws Exception {
    CallerFile file = write("a", "first");

    Files.writeString(path, content);
    look(file, 3);
    assertThat(file.callers().ofToken("first")).isEmpty();
    CallerFile afterRestart = CallerFile.read(path, AuthSettings.Auth.TOKEN);
    assertThat(afterRestart.callers().ofToken("first")).isEmpty();
    assertThat(log.lines())
        .filteredOn(line -> line.endsWith(path + " has no line with sha256:"))
        .hasSize(2);
  }

  @Test
  void nothingHappensWhileNothingChanges() throws Exception {
    CallerFile file = write("a", "first");
    CallerList before = file.callers();

    look(file, 3);
    assertThat(file.callers()).isSameAs(before);
    assertThat(log.lines()).isEmpty();
  }

  @Test
  void anInvalidFileAtStartupIsAnError() throws Exception {
    assertThatThrownBy(() -> CallerFile.read(path, AuthSettings.Auth.TOKEN))
        .isInstanceOf(CallerFileException.class)
        .hasMessage("--auth-file " + path + " does not exist");
  }

  @Test
  void aGeneratedLineRoundTrips() throws Exception {
    String line =
        CallerLine.of("a", BearerToken.hashText("t"), "publish", List.of("orders.*,x{1,2}", "[^,]"))
            .toString();
    Files.writeString(path, line + " # no longer \"xxx\n");

    Caller caller =
        CallerFile.read(path, AuthSettings.Auth.TOKEN).callers().ofToken("t").orElseThrow();
    assertThat(caller.mayUse("orders-1")).isTrue();
    assertThat(List.of("xx", "y")).allMatch(caller::mayUse);
    assertThat(caller.mayUse("xxx")).isFalse();
  }

  private CallerFile write(String name, String token) throws IOException, CallerFileException {
    Files.writeString(path, name + " " + BearerToken.hashText(token) + " read *\n");
    return CallerFile.read(path, AuthSettings.Auth.TOKEN);
  }

  private static void look(CallerFile file, int times) {
    for (int i = 0; i < times; i++) {
      file.reloadIfChanged();
    }
  }
}
