package io.herald.apps;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.auth.BearerToken;
import io.herald.broker.auth.Caller;
import io.herald.broker.auth.CallerFile;
import io.herald.broker.auth.Role;
import io.herald.config.AuthSettings;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** {@code herald token}: a node accepts what it prints. */
class TokenCommandTest {
  @TempDir private Path directory;
  private final ByteArrayOutputStream out = new ByteArrayOutputStream();
  private final ByteArrayOutputStream err = new ByteArrayOutputStream();

  @Test
  void aTokenIsPrintedOnceWithItsLine() throws Exception {
    assertThat(
            herald("token", "orders-app", "--roles=publish,read", "--topics", "orders", "o[.].*"))
        .isZero();

    List<String> lines = out.toString(UTF_8).lines().toList();
    assertThat(lines).hasSize(4);
    String token = lines.get(1).strip();
    assertThat(token).matches("herald_[\\w-]{43}");
    assertThat(lines.get(3)).matches("  orders-app sha256:\\p{XDigit}{64} publish,read orders o.*");
    Path file = Files.writeString(directory.resolve("auth"), lines.get(3) + "\n");
    Caller caller = callerOf(file, token);
    assertThat(caller.may(Role.READ)).isTrue();
    assertThat(caller.may(Role.ADMIN)).isFalse();
    assertThat(caller.mayUse("o.eu")).isTrue();
    assertThat(caller.mayUse("other")).isFalse();
  }

  @Test
  void filesFromWindowsAreReadAndEdited() throws Exception {
    Path file = directory.resolve("auth");
    assertThat(herald("token", "a", "--roles=admin", "--file=" + file)).isZero();
    assertThat(herald("token", "b", "--roles=read", "--file=" + file)).isZero();
    List<String> tokens = out.toString(UTF_8).lines().toList();
    String saved = "\uFEFF# Büro\r\n" + Files.readString(file).replace("\n", "\r\n");
    Files.writeString(file, saved, StandardCharsets.UTF_16LE);
    Path leaked = Files.writeString(directory.resolve("a"), "\uFEFF" + tokens.get(0) + "\r\n");

    assertThat(callerOf(file, tokens.get(0)).name()).isEqualTo("a");
    assertThat(herald("token", "revoke", "--token-file=" + leaked, "--file=" + file)).isZero();

    assertThat(Files.readAllLines(file)).hasSize(2).first().isEqualTo("# Büro");
    assertThat(callerOf(file, tokens.get(1)).name()).isEqualTo("b");
  }

  @Test
  void aPatternThatCanMatchNoTopicIsRejected() {
    for (String pattern : List.of("'orders.*'", "“orders”", "a\u00a0b", "a;b")) {
      err.reset();
      assertThat(herald("token", "a", "--roles=read", "--topics=" + pattern)).isNotZero();
      assertThat(err.toString(UTF_8)).contains("no topic name has");
    }
  }

  @Test
  void linesAreAddedToAFile() throws Exception {
    Path file = Files.writeString(directory.resolve("auth"), "# ours");

    assertThat(herald("token", "a", "--roles", "admin", "--file", file.toString())).isZero();
    assertThat(herald("token", "b", "--roles", "read", "--file", file.toString())).isZero();

    List<String> tokens = out.toString(UTF_8).lines().toList();
    assertThat(tokens).hasSize(2);
    assertThat(Files.readAllLines(file)).hasSize(3).first().isEqualTo("# ours");
    assertThat(callerOf(file, tokens.get(0)).name()).isEqualTo("a");
    assertThat(callerOf(file, tokens.get(1)).name()).isEqualTo("b");
    assertThat(Files.readString(file)).endsWith(" read *\n");
    assertThat(Files.readString(file)).doesNotContain(tokens);
  }

  @Test
  void aTokenIsRevokedByItsIdAndACallerByItsName() throws Exception {
    Path file = Files.writeString(directory.resolve("auth"), "# ours\napp cn:app read *\n");
    String flag = "--file=" + file;
    for (String name : List.of("a", "a", "a", "ab")) {
      assertThat(herald("token", name, "--roles=read", "--topics=x.*,y.*", flag)).isZero();
    }
    List<String> tokens = out.toString(UTF_8).lines().toList();
    String id = BearerToken.hashText(tokens.get(0)).substring(7, 15);
    assertThat(callerOf(file, tokens.get(0)).mayUse("y1")).isTrue();

    out.reset();
    assertThat(herald("token", "list", flag)).isZero();
    assertThat(out.toString(UTF_8))
        .containsPattern("(?m)^app +cn:app +read +\\*$")
        .containsPattern("(?m)^a +" + id + " +read +x\\.\\* y\\.\\*$");
    assertThat(herald("token", "revoke", id, flag)).isZero();
    assertThat(Files.readAllLines(file)).hasSize(5).noneMatch(line -> line.contains(id));
    assertThat(herald("token", "revoke", "a", flag)).isZero();
    assertThat(Files.readAllLines(file)).hasSize(3).startsWith("# ours", "app cn:app read *");
    assertThat(callerOf(file, tokens.get(3)).name()).isEqualTo("ab");
    assertThat(herald("token", "revoke", "a", flag)).isOne();

    Files.writeString(file, "broken\n", StandardOpenOption.APPEND);
    assertThat(herald("token", "revoke", "ab", flag)).as("a node would ignore it").isOne();
    assertThat(err.toString(UTF_8)).contains("has no caller with", "line 4: needs a name");
  }

  @Test
  void aLeakedTokenRevokesOnlyItselfAndIsNeverPrinted() throws Exception {
    Path file = directory.resolve("auth");
    String flag = "--file=" + file;
    for (int i = 0; i < 3; i++) {
      assertThat(herald("token", "a", "--roles=read", flag)).isZero();
    }
    List<String> tokens = out.toString(UTF_8).lines().toList();
    Path leaked = Files.writeString(directory.resolve("leaked"), tokens.get(1) + "\n");

    out.reset();
    assertThat(herald("token", "revoke", tokens.get(0), flag)).isZero();
    assertThat(herald("token", "revoke", "--token-file=" + leaked, flag)).isZero();
    assertThat(herald("token", "revoke", tokens.get(0), flag)).isOne();
    assertThat(Files.readAllLines(file))
        .singleElement()
        .asString()
        .contains(BearerToken.hashText(tokens.get(2)));
    assertThat(out.toString(UTF_8) + err.toString(UTF_8)).doesNotContain(tokens);
  }

  @Test
  void aTruncatedLineIsNotCompleted() throws Exception {
    String truncated = "app cn:app read .*";
    Path file = Files.writeString(directory.resolve("auth"), truncated);

    assertThat(herald("token", "a", "--roles=read", "--file=" + file)).isOne();
    assertThat(err.toString(UTF_8)).contains("line 1: does not end with a newline");
    assertThat(out.toString(UTF_8)).isEmpty();
    assertThat(file).hasContent(truncated);
  }

  @Test
  void errorsAreReportedInOneLine() {
    expectRejection(
        "roles must be publish, consume, monitor, read or admin", "token", "a", "--roles=write");
    expectRejection("the name may only contain", "token", "a b", "--roles=read");
    expectRejection(
        "invalid regular expression (missing closing )): x(",
        "token",
        "a",
        "--roles=read",
        "--topics=x(");
    expectRejection("cannot be empty", "token", "a", "--roles=read", "--topics=a,");
    expectRejection("--roles", "token", "a");
    expectRejection("--token-file", "token", "revoke", "--file=f");
    expectRejection("NAME", "token", "--roles=read");
  }

  @Test
  void aFileThatCannotBeWrittenIsAFailure() {
    assertThat(herald("token", "a", "--roles=read", "--file=" + directory)).isEqualTo(1);
    assertThat(err.toString(UTF_8)).startsWith("herald: cannot write " + directory);
    assertThat(out.toString(UTF_8)).isEmpty();
  }

  private void expectRejection(String problem, String... arguments) {
    err.reset();
    assertThat(herald(arguments)).isEqualTo(HeraldCommand.USAGE_ERROR);
    assertThat(err.toString(UTF_8).lines()).singleElement().asString().contains(problem);
    assertThat(out.toString(UTF_8)).isEmpty();
  }

  private int herald(String... arguments) {
    return HeraldCommand.run(
        (settings, serving) -> {
          throw new AssertionError("starts nothing");
        },
        new PrintStream(out, true, UTF_8),
        new PrintStream(err, true, UTF_8),
        arguments);
  }

  private static Caller callerOf(Path file, String token) throws Exception {
    return CallerFile.read(file, AuthSettings.Auth.TOKEN).callers().ofToken(token).orElseThrow();
  }
}
