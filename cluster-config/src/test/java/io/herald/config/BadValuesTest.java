package io.herald.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Each error is one line with the setting, its value, its source and the valid range. */
class BadValuesTest {
  @TempDir private Path directory;

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "--tcp-address=4150 | host:port with a port from 0 to 65535 (0 picks a free port), or a path"
            + " with a slash",
        "--lookup-tcp-address=localhost:65536 | host:port with a port from 0 to 65535 (0 picks a free port), or empty",
        "--lookup-tcp-address=/run/nsqd.sock | host:port with a port from 0 to 65535 (0 picks a free port), or empty",
        "--lookup-tcp-address=::1:4150 | host:port with a port from 0 to 65535 (0 picks a free port), or empty",
        "--https-address=4152 | host:port with a port from 0 to 65535 (0 picks a free port), or"
            + " empty",
        "--node-id=1024 | a whole number from 0 to 1023",
        "--max-rdy-count=many | a whole number from 1 to 2147483647",
        "--broadcast-tcp-port=-1 | a whole number from 0 to 65535",
        "--msg-timeout=60 | a duration such as 250ms, 1h30m or 7d from 1ms to 8760h",
        "--msg-timeout=1h30 | a duration such as 250ms, 1h30m or 7d from 1ms to 8760h",
        "--msg-timeout=99999999999h | a duration such as 250ms, 1h30m or 7d from 1ms to 8760h",
        "--max-msg-size=1TiB | a size such as 1048576, 64KiB or 1MiB from 1 to 1GiB",
        "--segment-bytes=99999999999999999999 | a size such as 1048576, 64MiB or 1GiB from 1MiB to"
            + " 1GiB",
        "--durability=quorum | one of power, process",
        "--log-level=loud | one of debug, info, warn, error, fatal",
        "--node-name=my node | 1 to 64 letters, digits, dots, dashes and underscores",
        "--broadcast-address=my host | a host name or an IP address",
        "--snappy=maybe | true or false",
        "--tls-min-version=ssl3.0 | one of tls1.0, tls1.1, tls1.2, tls1.3",
        "--tls-client-auth-policy=sometimes | one of require, require-verify, or empty",
        "--tls-required=yes | one of false, true, tcp-https",
        "--max-deflate-level=10 | a whole number from 1 to 9",
        "--e2e-processing-latency-percentile=99 | numbers above 0 and up to 1, such as 0.99 or"
            + " 1.0,0.99,0.95",
        "--statsd-address=8125 | host:port, or empty",
        "--store=mysql | one of embedded, cassandra, replicated",
        "--cluster-seed=a:x | a host, and a port if it is not 4550",
        "--cassandra=db1 | host:port with a port from 0 to 65535 (0 picks a free port)",
        "--cassandra-keyspace=My-Keyspace | 1 to 48 lowercase letters, digits and underscores,"
            + " starting with a letter",
        "--replace-after=-1s | a duration such as 250ms, 1h30m or 7d from 0s to 8760h",
        "--lease-duration=1s | a duration such as 250ms, 1h30m or 7d from 2s to 5m",
      })
  void rejectsABadFlag(String flags, String range) {
    String given = flags.replaceAll(" --.*", "");
    assertThat(rejection(List.of(split(flags))))
        .startsWith(given + " (flag): ")
        .endsWith("must be " + range);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "--tpc-address=x | unknown flag --tpc-address: did you mean --tcp-address?",
        "-max-rdy-cont 3 | unknown flag --max-rdy-cont: did you mean --max-rdy-count?",
        "--frobnicate=1 | unknown flag --frobnicate: herald start --help-all lists all settings",
        "start | unexpected argument 'start'; write settings as --name=value",
        "--lookup-tcp-address | --lookup-tcp-address (flag): needs a value: host:port with a port"
            + " from 0 to 65535 (0 picks a free port), or empty",
        "--tls-cert=a.pem | --tls-cert=a.pem (flag): also needs --tls-key",
        "--tls-key=a.pem | --tls-key=a.pem (flag): also needs --tls-cert",
        "--tls-required | --tls-required=true (flag): needs --tls-cert and --tls-key",
        "--tls-client-auth-policy=require | --tls-client-auth-policy=require (flag): needs"
            + " --tls-cert and --tls-key",
        "--cluster-address=:2551 | --cluster-address=0.0.0.0:2551 (flag): must name a host or an IP"
            + " address that the other nodes can connect to",
        "--cluster-seed=a:1 --cluster-seed=b:0 | --cluster-seed=a:1,b:0 (flag): must be the"
            + " --cluster-address of another node, with its port",
        "--cluster-address=my_nsqd_1:1 | --cluster-address=my_nsqd_1:1 (flag): cluster host names cannot contain _ or have a last label that starts with a digit; use another name for the host, or its IP address",
        "--cluster-address=$(hostname):1 | --cluster-address=$(hostname):1 (flag): cluster host names cannot contain _ or have a last label that starts with a digit; use another name for the host, or its IP address",
        "--cluster-seed=nsqd.1:1 --cluster-seed=[::1]:1 | --cluster-seed=nsqd.1:1,[::1]:1 (flag):"
            + " cluster host names cannot contain _ or have a last label that starts with a digit; use another name for the host, or its IP address",
        "--cluster-bind-address=:1 | --cluster-bind-address=0.0.0.0:1 (flag): also needs"
            + " --cluster-address, which other nodes use to reach this one",
        "--store=replicated --cluster-seed=a --cluster-seed=b --cluster-seed=a |"
            + " --cluster-seed=a:4550,b:4550,a:4550 (flag): lists a node twice",
        "--store=replicated --cluster-seed=127.0.0.1 --cluster-address=127.0.0.1:0 |"
            + " --cluster-address=127.0.0.1:0 (flag): needs a fixed port with --store=replicated",
        "--store=replicated --cluster-seed=127.0.0.1 --cluster-address=127.0.0.1:4551 |"
            + " --cluster-address=127.0.0.1:4551 (flag): overlaps with a seed, because each node also"
            + " uses the next port, for Raft",
        "--cluster-secret=short | --cluster-secret=******** (flag): must be at least 16 characters"
            + " long and hard to guess, without repetitions, sequences or common words. Generate one with: openssl rand -hex 16",
        "--auth=token | --auth=token (flag): also needs --auth-file",
        "--auth-file=f | --auth-file=f (flag): also needs --auth=token or --auth=certificate",
        "--lookup-tcp-address=:1 --lookup-http-address= | --lookup-tcp-address=0.0.0.0:1 (flag): also needs --lookup-http-address, which registered nsqds query for channels",
        "--auth=certificate --auth-file=f --tls-cert=c --tls-key=k"
            + " --tls-client-auth-policy=require | --auth=certificate (flag): also needs"
            + " --tls-client-auth-policy=require-verify, because an unverified certificate does not"
            + " identify its owner",
      })
  void anUnknownOrUnsupportedFlagAbortsStartup(String flags, String message) {
    assertThat(rejection(List.of(split(flags)))).isEqualTo(message);
  }

  @Test
  void rejectsABadEnvironmentVariable() {
    assertThat(rejection(Map.of("HERALD_LOOPS", "-1")))
        .isEqualTo("HERALD_LOOPS=-1 (environment): must be a whole number from 0 to 256");
    assertThat(rejection(Map.of("HERALD_TCP_ADRESS", "x")))
        .isEqualTo(
            "unknown variable HERALD_TCP_ADRESS (environment): did you mean HERALD_TCP_ADDRESS?");
  }

  @Test
  void reportsTheLineNumberOfAHoconError() throws IOException {
    assertThat(rejectionOf("herald {\n  node-id = 9999\n}"))
        .isEqualTo(
            "herald.node-id=9999 (config file FILE:2): must be a whole number from 0 to 1023");
    assertThat(rejectionOf("herald {\n\n  nod-id = 9\n}"))
        .isEqualTo("unknown key herald.nod-id (config file FILE:3): did you mean herald.node-id?");
    assertThat(rejectionOf("tcp_address = 0.0.0.0"))
        .startsWith("--config=FILE (flag): must be a TOML file: ");
    assertThat(rejectionOf("node-id = 4"))
        .isEqualTo(
            "unknown key node-id (config file FILE:1): settings belong inside herald { ... }");
    assertThat(rejectionOf("herald {\n  node-id = \n"))
        .startsWith("--config=FILE (flag): must be a HOCON file: ");
    assertThat(rejectionOf("herald.node-id = ${nowhere}"))
        .startsWith("--config=FILE (flag): must be a HOCON file: ");
    assertThat(rejectionOf("herald.config = other.conf"))
        .startsWith("unknown key herald.config (config file FILE:1): ");
  }

  @Test
  void reportsTheLineNumberOfAnNsqdFileError() throws IOException {
    Path file = Files.writeString(directory.resolve("nsqd.cfg"), "\n\nid = 4096\n");
    assertThat(rejection(List.of("--nsqd-config=" + file)).replace(file.toString(), "FILE"))
        .isEqualTo("id=4096 (nsqd file FILE:3): must be a whole number from 0 to 1023");
    Files.writeString(file, "tls_cert = \"/etc/cert.pem\"\n");
    assertThat(rejection(List.of("--nsqd-config=" + file)).replace(file.toString(), "FILE"))
        .isEqualTo("--tls-cert=/etc/cert.pem (nsqd file FILE:1): also needs --tls-key");
    Files.writeString(file, "nsqlookupd_tcp_addresses = [\"127.0.0.1:0\"]\n");
    assertThat(rejection(List.of("--nsqd-config=" + file)).replace(file.toString(), "FILE"))
        .isEqualTo(
            "nsqlookupd_tcp_addresses=127.0.0.1:0 (nsqd file FILE:1): must be host:port with a port"
                + " from 1 to 65535");
    Files.writeString(file, "this is not toml");
    assertThat(rejection(List.of("--nsqd-config=" + file)).replace(file.toString(), "FILE"))
        .startsWith("--nsqd-config=FILE (flag): must be a TOML file: ");
  }

  @Test
  void rejectsAMissingFile() {
    assertThat(rejection(List.of("--config=/nowhere/herald.conf")))
        .isEqualTo("--config=/nowhere/herald.conf (flag): /nowhere/herald.conf does not exist");
    assertThat(rejection(Map.of("HERALD_NSQD_CONFIG", "/nowhere/nsqd.cfg")))
        .isEqualTo(
            "HERALD_NSQD_CONFIG=/nowhere/nsqd.cfg (environment): /nowhere/nsqd.cfg does not exist");
  }

  @Test
  void rejectsABadValueEvenIfItIsOverridden() {
    Throwable thrown =
        catchThrowable(
            () -> SettingsLoader.load(List.of("--loops=1"), Map.of("HERALD_LOOPS", "bad")));
    assertThat(thrown).isInstanceOf(SettingException.class).hasMessageStartingWith("HERALD_LOOPS");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "--cluster-address=10.1.2.3:4550",
        "--cluster-address=127.0.0.1:4550 --cluster-bind-address=:4550"
      })
  void exposedClusterPortsNeedASecretOrClusterOpen(String flags) {
    assertThat(rejection(List.of(split(flags))))
        .startsWith("--cluster-address=")
        .endsWith(
            "other machines can reach this port, so set HERALD_CLUSTER_SECRET to the same value on all nodes (generate one with openssl rand -hex 16), or add --cluster-open to allow unauthenticated access");
    for (String more :
        List.of(
            "--cluster-open", "--cluster-tls-path=/tls", "--cluster-secret=7f3c9a1e5b8d2046e1a7")) {
      assertThat(Settings.ofFlags(split(flags + " " + more))).isNotNull();
    }
  }

  /**
   * A machine may boot before its DNS entry exists, but a permanent error is rejected immediately.
   */
  @Test
  void anUnresolvedHostNameIsATemporaryError() {
    String copies = "--store=replicated --cluster-seed=a.invalid --cluster-seed=b.invalid";
    assertThatThrownBy(() -> Settings.ofFlags(split(copies + " --cluster-seed=c.invalid")))
        .hasMessage(
            "cannot tell yet which --cluster-seed is this node; set --cluster-address to specify it. Not yet resolvable in DNS: a.invalid, b.invalid, c.invalid")
        .matches(rejected -> ((SettingException) rejected).isTemporary());
    assertThatThrownBy(() -> Settings.ofFlags("--store=replicated"))
        .hasMessageContaining("needs --cluster-seed")
        .matches(rejected -> !((SettingException) rejected).isTemporary());
  }

  @Test
  void aSeedCannotUseTheRaftPortOfAnother() {
    String seeds = " --cluster-seed=127.0.0.1:4550 --cluster-seed=127.0.0.1:4551";
    assertThatThrownBy(
            () -> Settings.ofFlags(split("--store=replicated --cluster-seed=127.0.0.1:1" + seeds)))
        .hasMessageEndingWith(
            "127.0.0.1:4551 cannot be a seed, because the node at 127.0.0.1:4550 also uses that"
                + " port, for Raft");
  }

  /** Splits only before dashes, so that values may contain spaces. */
  private static String[] split(String flags) {
    List<String> arguments = new ArrayList<>(Arrays.asList(flags.split(" (?=--)")));
    if (flags.startsWith("-max")) {
      arguments = Arrays.asList(flags.split(" "));
    }
    return arguments.toArray(String[]::new);
  }

  private String rejectionOf(String hocon) throws IOException {
    Path file = Files.writeString(directory.resolve("herald.conf"), hocon);
    return rejection(List.of("--config=" + file)).replace(file.toString(), "FILE");
  }

  private static String rejection(List<String> flags) {
    return message(() -> SettingsLoader.load(flags, Map.of()));
  }

  private static String rejection(Map<String, String> environment) {
    return message(() -> SettingsLoader.load(List.of(), environment));
  }

  private static String message(Supplier<LoadedSettings> load) {
    Throwable thrown = catchThrowable(load::get);
    assertThat(thrown).isInstanceOf(SettingException.class);
    assertThat(thrown.getMessage()).doesNotContain("\n");
    return thrown.getMessage();
  }
}
