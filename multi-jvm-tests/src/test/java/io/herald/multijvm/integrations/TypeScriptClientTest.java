package io.herald.multijvm.integrations;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.herald.multijvm.harness.BrokerProcess;
import io.herald.multijvm.harness.ChildProcess;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.harness.SharedBroker;
import io.herald.multijvm.harness.WorkDirectory;
import io.herald.testkit.Programs;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Validates the OpenAPI descriptions of a running node, generates a TypeScript client from them,
 * and type-checks and runs a program that uses it. The sources are in {@code typescript/}.
 */
@Tag("long")
@Tag("typescript")
@HeraldOnly("has no OpenAPI description")
class TypeScriptClientTest {
  @RegisterExtension static final SharedBroker BROKER = SharedBroker.withDefaults();

  private static final Duration LIMIT = Duration.ofMinutes(5);

  @Test
  void aGeneratedClientPublishesAndConsumes(@TempDir Path project) throws Exception {
    assumeTrue(Programs.find("npm").isPresent(), "needs Node.js and npm");
    for (String file :
        List.of("package.json", "package-lock.json", "tsconfig.json", "fetch.js", "client.ts")) {
      Files.copy(Path.of("typescript", file), project.resolve(file));
    }
    BrokerProcess node = BROKER.process();
    run(project, "npm", "ci", "--ignore-scripts", "--prefer-offline", "--no-audit", "--no-fund");
    run(project, "node", "fetch.js", url(node.http()), url(node.lookupHttp()));
    run(project, "node", "node_modules/typescript/bin/tsc");
    run(project, "node", "client.js");
  }

  private static String url(InetSocketAddress address) {
    return "http://" + address.getHostString() + ":" + address.getPort();
  }

  private static void run(Path directory, String... words) throws Exception {
    List<String> command =
        new ArrayList<>(List.of("sh", "-c", "cd \"$0\" && exec \"$@\"", directory.toString()));
    command.addAll(List.of(words));
    ChildProcess child = ChildProcess.start(command, WorkDirectory.newLog("typescript"));
    try {
      assertThat(child.awaitEnd(LIMIT)).as(child::logTail).isZero();
    } finally {
      child.kill9();
    }
  }
}
