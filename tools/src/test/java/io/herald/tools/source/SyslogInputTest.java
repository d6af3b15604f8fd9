package io.herald.tools.source;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.herald.testkit.Await;
import io.herald.testkit.CapturedLog;
import io.herald.testkit.FreePort;
import io.herald.testkit.tls.KeyKind;
import io.herald.testkit.tls.TestCertificates;
import io.herald.testkit.tls.TestIdentity;
import io.herald.tools.pipe.Collected;
import io.herald.tools.pipe.Item;
import io.herald.tools.pipe.PartOptions;
import io.herald.tools.pipe.Pipe;
import io.herald.tools.step.FieldSteps.DropStep;
import java.io.File;
import java.io.IOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** With real sockets, and with Debian's logger and rsyslog where they are installed. */
class SyslogInputTest {
  private static final ObjectMapper JSON = new ObjectMapper();

  @TempDir private Path directory;

  /** A pipe from syslog to a list. */
  private record Receiving(SyslogInput input, Pipe pipe, Collected output)
      implements AutoCloseable {
    static Receiving start(String... options) throws Exception {
      SyslogInput input = new SyslogInput();
      PartOptions.commandLine(input).parseArgs(options);
      Collected output = new Collected();
      return new Receiving(input, Pipe.start(input, List.of(), output), output);
    }

    InetSocketAddress address(int index) {
      return input.addresses().get(index);
    }

    @Override
    public void close() {
      pipe.close();
    }
  }

  @Test
  void datagramsAndConnectionsAreReceived() throws Exception {
    try (Receiving syslog =
            Receiving.start(
                "--udp=127.0.0.1:0", "--tcp=127.0.0.1:0", "--topic={facility}.{app}", "--headers");
        DatagramSocket udp = new DatagramSocket();
        Socket tcp = new Socket(InetAddress.getLoopbackAddress(), syslog.address(1).getPort())) {
      byte[] line = "<22>Dec 19 21:57:34 mail postfix/smtpd[9]: by UDP\n".getBytes(UTF_8);
      udp.send(new DatagramPacket(line, line.length, syslog.address(0)));
      tcp.getOutputStream()
          .write(
              "<30>Dec 19 21:57:34 web cron[9]: one\r\n21 <14>1 - - - - - - two".getBytes(UTF_8));
      List<Item> items = syslog.output().await(3);
      assertThat(items)
          .extracting(item -> item.topic() + " " + item.text())
          .containsExactlyInAnyOrder(
              "mail.postfix-smtpd <22>Dec 19 21:57:34 mail postfix/smtpd[9]: by UDP",
              "daemon.cron <30>Dec 19 21:57:34 web cron[9]: one",
              "user.none <14>1 - - - - - - two");
      assertThat(items)
          .extracting(Item::headers)
          .contains(
              Map.of("host", "web", "app", "cron", "facility", "daemon", "severity", "info"),
              Map.of("host", "127.0.0.1", "facility", "user", "severity", "info"));
      tcp.getOutputStream().write("<14>last, without its end".getBytes(UTF_8));
      tcp.shutdownOutput();
      assertThat(syslog.output().await(4))
          .extracting(Item::text)
          .contains("<14>last, without its end");
    }
  }

  @Test
  void whatAWebPageSendsIsNotAMessage() throws Exception {
    String rest = " HTTP/1.1\r\nHost: localhost\r\n\r\n<14>forged\n";
    String stun = "\0\1\0\0!\22\244B\n<14>forged\n";
    try (Receiving syslog = Receiving.start("--udp=127.0.0.1:0", "--tcp=127.0.0.1:0", "--topic=t");
        DatagramSocket udp = new DatagramSocket()) {
      for (String sent :
          List.of(
              "POST /" + rest, "POST /" + "x".repeat(20_000) + rest, "\26\3\1\nforged\n", stun)) {
        sendAndAwaitClose(syslog.address(1), sent);
      }
      sendAndAwaitClose(syslog.address(1), "GET / HTTP/1.1 200\n");
      sendAndAwaitClose(syslog.address(1), "word");
      for (String sent : List.of(stun, "<14>last")) {
        udp.send(new DatagramPacket(sent.getBytes(ISO_8859_1), sent.length(), syslog.address(0)));
      }
      assertThat(syslog.output().await(3))
          .extracting(Item::text)
          .containsExactlyInAnyOrder("GET / HTTP/1.1 200", "word", "<14>last");
    }
  }

  @Test
  void whatCannotBeDeliveredAsItWasSentIsSaved() throws Exception {
    Path rejects = directory.resolve("rejects");
    String tooLong = "<14>" + "x".repeat(100);
    String[] options = {
      "--tcp=127.0.0.1:0", "--format=json", "--max-line=50", "--rejects=" + rejects
    };
    try (Receiving syslog = Receiving.start(options)) {
      String sent = "104 " + tooLong + tooLong + "\n<14>K\u00f6ln\n<14>whole\n30 <14>half";
      sendAndAwaitClose(syslog.address(0), sent);
      assertThat(syslog.output().await(2))
          .extracting(item -> JSON.readTree(item.body()).get("message").asText())
          .containsExactly("K\uFFFDln", "whole");
      assertThat(
              Await.until(
                  "all are saved",
                  () -> Files.readAllLines(rejects, ISO_8859_1),
                  all -> all.size() == 4))
          .containsExactly(tooLong, tooLong, "<14>K\u00f6ln", "<14>half");
    }
  }

  @Test
  void aRejectedLineLosesTheFieldsThatAStepRemovesFromItsJson() throws Exception {
    SyslogInput input = new SyslogInput();
    PartOptions.commandLine(input).parseArgs("--tcp=127.0.0.1:0", "--format=json", "--max-line=20");
    DropStep drop = new DropStep();
    PartOptions.commandLine(drop).parseArgs("host");
    try (CapturedLog log = CapturedLog.of(Rejects.class);
        Receiving syslog =
            new Receiving(input, Pipe.start(input, List.of(drop), new Collected()), null)) {
      sendAndAwaitClose(syslog.address(0), "<14>1 - private-host - - - - too long\n");
      String logged =
          Await.until(
              "the line is saved",
              () -> String.join(" ", log.lines()),
              text -> text.contains("herald-syslog-"));
      Path file = Path.of(logged.replaceFirst("(?s).* (\\S*herald-syslog-\\S*).*", "$1"));
      assertThat(Files.move(file, directory.resolve("rejects")))
          .content()
          .contains("too long")
          .doesNotContain("private-host");
    }
  }

  private static void sendAndAwaitClose(InetSocketAddress address, String text) throws IOException {
    try (Socket tcp = new Socket(address.getAddress(), address.getPort())) {
      tcp.getOutputStream().write(text.getBytes(ISO_8859_1));
      tcp.shutdownOutput();
      assertThat(tcp.getInputStream().read()).isEqualTo(-1);
    } catch (SocketException reset) {
      // The input has closed the connection without reading all of it.
    }
  }

  @Test
  @Tag("long")
  void sendersNeedACertificateIfACaIsConfigured() throws Exception {
    TestCertificates authority = TestCertificates.create("ca");
    authority.writeCa(directory.resolve("ca.pem"));
    authority.issue("herald", KeyKind.EC_P256).writeTo(directory);
    TestIdentity sender = authority.issue("web1", KeyKind.EC_P256);
    try (Receiving syslog =
        Receiving.start(
            "--tls=127.0.0.1:0",
            "--tls-cert=" + directory.resolve("cert.pem"),
            "--tls-key=" + directory.resolve("key.pem"),
            "--tls-client-ca=" + directory.resolve("ca.pem"),
            "--format=json")) {
      int port = syslog.address(0).getPort();
      try (Socket tls =
          authority.clientContext(sender).getSocketFactory().createSocket("127.0.0.1", port)) {
        tls.getOutputStream().write("13 <11>app: text".getBytes(UTF_8));
        JsonNode message = JSON.readTree(syslog.output().await(1).get(0).body());
        assertThat(message.get("app").asText()).isEqualTo("app");
        assertThat(message.get("severity").asText()).isEqualTo("err");
        assertThat(message.get("sender").asText()).isEqualTo("127.0.0.1");
        assertThat(message.get("host").asText()).isEqualTo("127.0.0.1"); // the line names none
      }
      try (Socket untrusted =
          authority.clientContext().getSocketFactory().createSocket("127.0.0.1", port)) {
        untrusted.getOutputStream().write("13 <11>app: text".getBytes(UTF_8));
        assertThat(untrusted.getInputStream().read()).isEqualTo(-1);
      } catch (IOException rejected) {
        assertThat(rejected).isNotNull(); // either the write or the read may fail first
      }
      assertThat(syslog.output().items()).hasSize(1);
    }
  }

  @Test
  @Tag("long")
  void aRenewedCertificateIsShownToTheNextSender() throws Exception {
    TestCertificates old = TestCertificates.create("old");
    old.issue("herald", KeyKind.EC_P256).writeTo(directory);
    try (Receiving syslog =
        Receiving.start(
            "--tls=127.0.0.1:0",
            "--tls-cert=" + directory.resolve("cert.pem"),
            "--tls-key=" + directory.resolve("key.pem"))) {
      send(old, syslog, "one");
      TestCertificates renewed = TestCertificates.create("renewed");
      renewed.issue("herald", KeyKind.EC_P256).writeTo(directory);
      send(renewed, syslog, "two");
      Files.writeString(directory.resolve("cert.pem"), "half written");
      send(renewed, syslog, "three");
      assertThat(syslog.output().await(3))
          .extracting(Item::text)
          .containsExactlyInAnyOrder("one", "two", "three");
    }
  }

  private static void send(TestCertificates trusted, Receiving syslog, String line)
      throws Exception {
    int port = syslog.address(0).getPort();
    try (Socket tls = trusted.clientContext().getSocketFactory().createSocket("127.0.0.1", port)) {
      tls.getOutputStream().write((line + "\n").getBytes(UTF_8));
    }
  }

  private static String installed(String program) {
    String path = System.getenv("PATH") + ":/usr/sbin:/sbin";
    String found =
        Stream.of(path.split(":"))
            .map(each -> each + "/" + program)
            .filter(each -> new File(each).canExecute())
            .findFirst()
            .orElse(null);
    assumeTrue(found != null, program + " is not installed");
    return found;
  }

  @Test
  void debiansLoggerIsUnderstoodInAllItsForms() throws Exception {
    String logger = installed("logger");
    try (Receiving syslog =
        Receiving.start("--udp=127.0.0.1:0", "--tcp=127.0.0.1:0", "--format=json")) {
      int count = 0;
      for (String form : List.of("--rfc3164", "--rfc5424", "--rfc5424 --octet-count")) {
        for (String way : List.of("--udp", "--tcp")) {
          if (way.equals("--udp") && form.contains("octet")) {
            continue; // datagrams need no length
          }
          int port = syslog.address(way.equals("--udp") ? 0 : 1).getPort();
          String command =
              "%s -n 127.0.0.1 -P %d %s %s -p local3.warning -t shop[77] -- it works"
                  .formatted(logger, port, way, form);
          assertThat(new ProcessBuilder(command.split(" ")).inheritIO().start().waitFor()).isZero();
          count++;
          JsonNode message = JSON.readTree(syslog.output().await(count).get(count - 1).body());
          assertThat(message.get("message").asText()).as(command).isEqualTo("it works");
          assertThat(message.get("facility").asText()).isEqualTo("local3");
          assertThat(message.get("severity").asText()).isEqualTo("warning");
          assertThat(message.get("app").asText()).startsWith("shop");
          assertThat(message.get("host").asText()).isNotEmpty();
          assertThat(message.has("time")).isTrue();
        }
      }
    }
  }

  @Test
  void rsyslogForwardsEverything() throws Exception {
    String rsyslog = installed("rsyslogd");
    try (Receiving syslog = Receiving.start("--tcp=127.0.0.1:0", "--format=json")) {
      int port = FreePort.onLoopback().getPort();
      Path configuration =
          Files.writeString(
              directory.resolve("rsyslog.conf"),
              """
              global(workDirectory="%s")
              module(load="imtcp")
              input(type="imtcp" address="127.0.0.1" port="%d")
              action(type="omfwd" target="127.0.0.1" port="%d" protocol="tcp"
                TCP_Framing="octet-counted" Template="RSYSLOG_SyslogProtocol23Format")
              """
                  .formatted(directory, port, syslog.address(0).getPort()));
      Process process =
          new ProcessBuilder(
                  rsyslog,
                  "-n",
                  "-f",
                  configuration.toString(),
                  "-i",
                  directory.resolve("pid").toString())
              .inheritIO()
              .start();
      try (Socket sender = Await.until("rsyslog listens", () -> connect(port), s -> s != null)) {
        for (int i = 0; i < 1_000; i++) {
          String line = "<14>Dec 19 21:57:34 web shop[7]: order %d\n".formatted(i);
          sender.getOutputStream().write(line.getBytes(UTF_8));
        }
        List<Item> items =
            Await.until(
                "all lines", () -> shop(syslog.output().items()), all -> all.size() == 1_000);
        JsonNode last = JSON.readTree(items.get(999).body());
        assertThat(last.get("message").asText().strip()).isEqualTo("order 999");
        assertThat(last.get("pid").asText()).isEqualTo("7");
      } finally {
        process.destroy();
        process.waitFor();
      }
    }
  }

  /** Without what rsyslog says about itself. */
  private static List<Item> shop(List<Item> items) {
    return items.stream().filter(item -> item.text().contains("\"app\":\"shop\"")).toList();
  }

  private static Socket connect(int port) {
    try {
      return new Socket(InetAddress.getLoopbackAddress(), port);
    } catch (IOException e) {
      return null;
    }
  }
}
