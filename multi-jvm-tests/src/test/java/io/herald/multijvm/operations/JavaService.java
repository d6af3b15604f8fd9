package io.herald.multijvm.operations;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.herald.client.ClientSettings;
import io.herald.client.Consumer;
import io.herald.client.Producer;
import io.herald.testkit.Await;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The service of {@code go-nsq/main.go} with the Java client, for machines without go-nsq. */
final class JavaService {
  private JavaService() {}

  public static void main(String[] arguments) throws Exception {
    Map<String, String> flags =
        Stream.of(arguments)
            .map(flag -> flag.split("=", 2))
            .collect(Collectors.toMap(flag -> flag[0], flag -> flag[1]));
    ClientSettings settings = ClientSettings.DEFAULTS.with("lookupd_poll_interval", "1s");
    if (flags.containsKey("--token-file")) {
      String token = Files.readString(Path.of(flags.get("--token-file"))).strip();
      settings = settings.with("auth_secret", token);
    }
    if (flags.containsKey("--ca-file")) {
      settings = settings.with("tls_v1", "true").with("tls_root_ca_file", flags.get("--ca-file"));
    }
    String[] lookups = flags.get("--lookups").split(",", -1);
    Consumer consumer =
        Consumer.of("payments", "ledger")
            .lookup(lookups)
            .settings(settings)
            .start(message -> System.out.println("received " + message.text()));
    Runtime.getRuntime().addShutdownHook(new Thread(consumer::close));
    try (Producer producer = Producer.builder().lookup(lookups).settings(settings).start()) {
      for (int n = 0; true; n++) {
        String body = flags.get("--prefix") + n;
        producer.publish("payments", body.getBytes(UTF_8));
        System.out.println("stored " + body);
        Await.pass(Duration.ofMillis(50));
      }
    }
  }
}
