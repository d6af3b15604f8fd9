package io.herald.tools.source;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_16BE;
import static java.nio.charset.StandardCharsets.UTF_16LE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.StandardOpenOption.APPEND;
import static java.nio.file.StandardOpenOption.CREATE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** How the bytes of a file become messages: encodings, records and long lines. */
class FileLinesTest extends FollowedFilesFixture {
  @ParameterizedTest
  @ValueSource(strings = {"--headers", "--multiline", "--encoding=UTF-8", "--max-line=5"})
  void noLineStopsTheReader(String option) throws IOException {
    String docker = "{\"log\":\"x\\n\",\"stream\":\"stdout\",\"time\":";
    write(
        "app.log",
        String.join(
            "\n",
            docker + "1e9999999999}",
            docker + "\"+999999999-12-31T23:59:59-18:00\"}",
            docker + "[".repeat(10_000),
            "{\"log\":\"\\ud800",
            "9999-99-99T99:99:99.9Z stderr F bad time",
            "\uFEFF\r",
            "a.".repeat(30_000) + "Exception",
            "2026-12-22T12:00:00.000000001Z stdout F end",
            "2026-12-22T12:00:00.000000001Z stdout F next\n"));
    assertThat(lines(follow("app.log", false, option))).contains("end");
  }

  @ParameterizedTest
  @ValueSource(strings = {"UTF-16", "UTF-16LE", "UTF-16BE", "UTF-32", "windows-1252", "UTF-8"})
  void linesOfOtherEncodingsBecomeUtf8(String encoding) throws IOException {
    boolean isMarked = encoding.startsWith("UTF");
    byte[] text =
        ((isMarked ? "\uFEFF" : "") + "gr\u00fcn\r\n\r\n\u00df\nend\n")
            .getBytes(Charset.forName(encoding.length() == 6 ? encoding + "LE" : encoding));
    FollowedFiles files = follow("app.log", false, "--encoding=" + encoding);
    List<String> found = new ArrayList<>();
    for (byte each : text) { // the program may write half a character
      Files.write(directory.resolve("app.log"), new byte[] {each}, CREATE, APPEND);
      found.addAll(lines(files));
      files = restart(files, "app.log", "--encoding=" + encoding);
    }
    assertThat(found).containsExactly("gr\u00fcn", "\u00df", "end");
  }

  @Test
  void utf16IsLittleEndianUnlessItsMarkSaysOtherwise() throws IOException {
    Files.write(directory.resolve("a.log"), "one\ntwo\n".getBytes(UTF_16LE));
    Files.write(directory.resolve("b.log"), "\uFEFFthree\n".getBytes(UTF_16BE));
    assertThat(lines(follow("*.log", false, "--encoding=UTF-16")))
        .containsExactlyInAnyOrder("one", "two", "three");
  }

  @Test
  void linesThatBelongTogetherAreAMessageAndAreRememberedWithIt() throws IOException {
    String[] options = {"--multiline", "--multiline-wait=1h"};
    FollowedFiles files = follow("app.log", false, options);
    write("app.log", "ERROR failed\njava.io.IOException: a\n\tat b.C(C.java:1)\n");
    assertThat(lines(files)).isEmpty();
    assertThat(files.positions()).extracting(FilePosition::offset).containsExactly(0L);

    files = restart(files, "app.log", options);
    write("app.log", "\n\t... 2 more\nnext\n");
    assertThat(lines(files))
        .containsExactly(
            "ERROR failed\njava.io.IOException: a\n\tat b.C(C.java:1)\n\n\t... 2 more");
    files = restart(files, "app.log", "--multiline", "--multiline-wait=0s");
    assertThat(lines(files)).containsExactly("next");
  }

  @ParameterizedTest
  @ValueSource(strings = {"UTF-8", "UTF-16LE", "UTF-16BE"})
  void aByteOrderMarkSelectsTheEncodingAndCrlfEndsALine(String name) throws IOException {
    FollowedFiles files = follow("app.log", false);
    List<String> found = new ArrayList<>();
    for (byte each : "\uFEFFK\u00f6ln\r\n\r\n\uFEFFpaid\r\n".getBytes(Charset.forName(name))) {
      Files.write(directory.resolve("app.log"), new byte[] {each}, CREATE, APPEND);
      found.addAll(lines(files));
    }
    assertThat(found).containsExactly("K\u00f6ln", "paid");
  }

  @Test
  void bytesAreKeptUnlessAnEncodingExplainsThem() throws IOException {
    byte[] line = {'K', (byte) 0xf6, 'l', 'n'};
    Files.write(directory.resolve("app.log"), line);
    write("app.log", "\nlast\n");
    lines(follow("app.log", false));
    assertThat(items.get(0).body()).isEqualTo(line);
    assertThat(lines(follow("app.log", false, "--encoding=US-ASCII"))).containsExactly("last");
    assertThat(rejects()).content(ISO_8859_1).isEqualTo("K\u00f6ln\n");
  }

  @ParameterizedTest
  @CsvSource({"UTF-8, 10", "UTF-8, 100", "UTF-16LE, 1", "UTF-16LE, 100"})
  void aLongLineIsSavedWhole(String name, int extra) throws IOException {
    String line = "\u00f6" + "x".repeat(8 + extra);
    String text = "\uFEFFfirst\r\n" + line + "\r\n0123456789\r\n";
    Files.writeString(directory.resolve("app.log"), text, Charset.forName(name));
    FollowedFiles files = follow("app.log", false, "--max-line=10");
    assertThat(lines(files)).containsExactly("first", "0123456789");
    assertThat(rejects()).content(UTF_8).isEqualTo(line + "\n");
    assertThat(lines(restart(files, "app.log"))).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "failed\n\tat a\n\tat b\n\tat c\n\tat d\n",
        "failed\n\tat a line that is too long by itself\n\tat b\n",
        "a first line that is too long by itself\n\tat a\n"
      })
  void noPartOfALongStackTraceIsDelivered(String trace) throws IOException {
    write("app.log", "before\n" + trace + "after\n");
    assertThat(lines(follow("*.log", false, "--max-line=20", "--multiline", "--multiline-wait=0s")))
        .containsExactly("before", "after");
    assertThat(rejects()).content().isEqualTo(trace);
  }

  @Test
  void aLongLineThatCannotBeSavedIsRereadAfterARestart() throws IOException {
    assumeTrue(Files.exists(Path.of("/dev/full")));
    FollowedFiles files = follow("app.log", false, "--rejects=/dev/full", "--max-line=4");
    write("app.log", "good\ntoo long\n");
    assertThat(lines(files)).containsExactly("good");
    assertThat(losses).hasSize(1);
    assertThat(lines(restart(files, "app.log"))).containsExactly("too long");
  }
}
