package io.herald.multijvm.operations;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.multijvm.faults.harness.Namespaces;
import io.herald.multijvm.harness.ChildProcess;
import io.herald.multijvm.harness.ClassArchive;
import io.herald.multijvm.harness.WorkDirectory;
import io.herald.testkit.Await;
import io.herald.testkit.JavaCommand;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * Runs the pods of a {@link ControlPlane} as processes in network namespaces, with their commands,
 * variables, Secrets and probes. Directories replace volumes, and a hosts file replaces DNS. Pods
 * change only during {@link #await}.
 */
final class Kubelet implements AutoCloseable {
  /** The number of namespaces: one for each ordinal, and the last for jobs. */
  static final int SLOTS = 6;

  private static final Duration SYNC_INTERVAL = Duration.ofMillis(500);

  private final ControlPlane plane;
  private final Namespaces network;
  private final Path files;
  private final Map<String, ChildProcess> running = new HashMap<>(); // by UID
  private final Map<String, ChildProcess> latest = new TreeMap<>(); // by name
  private final Map<String, Map<String, ?>> reported = new HashMap<>(); // by UID

  Kubelet(ControlPlane plane, Namespaces network) throws Exception {
    this.plane = plane;
    this.network = network;
    this.files = plane.files();
    List<String> java = JavaCommand.forHerald();
    java.add("-Xmx256m");
    java.addAll(ClassArchive.options());
    Files.writeString(
        files.resolve("herald"),
        "#!/bin/sh\nexec '" + String.join("' '", java) + "' io.herald.apps.Main \"$@\"\n");
    plane.run("chmod +x @herald");
    Files.writeString(files.resolve("hosts"), "");
  }

  /** The last process of a pod, or of a job. */
  ChildProcess process(String name) {
    return latest.get(name);
  }

  int podCount() {
    return running.size();
  }

  /** Runs the pods until the condition holds. */
  void await(String what, Await.Probe<Boolean, Exception> condition) throws Exception {
    Await.until(
        () -> what + latest.values().stream().map(ChildProcess::logTail).toList(),
        ControlPlane.LIMIT,
        () -> {
          Await.pass(SYNC_INTERVAL);
          sync();
          return condition.get();
        });
  }

  private void sync() throws Exception {
    Map<String, JsonNode> pods = new HashMap<>();
    plane
        .get(ControlPlane.CORE + "pods")
        .get("items")
        .forEach(pod -> pods.put(pod.at("/metadata/uid").asText(), pod));
    List<String> deleted = running.keySet().stream().filter(uid -> !pods.containsKey(uid)).toList();
    deleted.forEach(uid -> running.get(uid).signalTerminate());
    deleted.forEach(uid -> running.remove(uid).awaitEnd(ControlPlane.LIMIT));
    String hosts =
        pods.values().stream()
            .map(this::names)
            .sorted()
            .collect(Collectors.joining("", "127.0.0.1 localhost kubernetes.default.svc\n", ""));
    if (!hosts.equals(Files.readString(files.resolve("hosts")).stripTrailing() + "\n")) {
      // Overwritten in place, because pods have mounted the file and must never find it empty.
      Files.writeString(
          files.resolve("hosts"), "%-4000s".formatted(hosts), StandardOpenOption.WRITE);
    }
    for (var entry : pods.entrySet()) {
      String uid = entry.getKey();
      JsonNode pod = entry.getValue();
      // Two pods with one address and volume take turns.
      if (!running.containsKey(uid)
          && running.keySet().stream().noneMatch(other -> slot(pods.get(other)) == slot(pod))) {
        running.put(uid, start(pod));
        latest.put(pod.at("/metadata/labels/job-name").asText(name(pod)), running.get(uid));
      }
      if (running.containsKey(uid)) {
        Map<String, ?> status = status(pod, running.get(uid));
        if (!status.equals(reported.get(uid))
            && plane.patch(
                ControlPlane.CORE + "pods/" + name(pod) + "/status",
                Map.of("metadata", Map.of("uid", uid), "status", status))) {
          reported.put(uid, status);
        }
      }
    }
  }

  private static String name(JsonNode pod) {
    return pod.at("/metadata/name").asText();
  }

  private static int slot(JsonNode pod) {
    return pod.at("/metadata/labels/apps.kubernetes.io~1pod-index").asInt(SLOTS - 1);
  }

  private String names(JsonNode pod) {
    return "%1$s %2$s.%3$s.default.svc %2$s.%3$s %2$s %3$s.default.svc\n"
        .formatted(network.host(slot(pod)), name(pod), pod.at("/spec/subdomain").asText("none"));
  }

  private Map<String, ?> status(JsonNode pod, ChildProcess process) throws Exception {
    boolean isJob = slot(pod) == SLOTS - 1;
    if (!process.isAlive()) {
      assertThat(isJob).as(process::logTail).isTrue();
      return Map.of("phase", process.awaitEnd(ControlPlane.LIMIT) == 0 ? "Succeeded" : "Failed");
    }
    boolean isReady =
        !isJob
            && passes(pod, "readinessProbe")
            && passes(pod, "startupProbe")
            && passes(pod, "livenessProbe");
    return Map.of(
        "phase",
        "Running",
        "conditions",
        List.of(Map.of("type", "Ready", "status", isReady ? "True" : "False")));
  }

  private boolean passes(JsonNode pod, String probe) throws InterruptedException {
    JsonNode get = pod.at("/spec/containers/0/" + probe + "/httpGet");
    return plane.isOk(
        url(pod, get.get("scheme").asText(), get.get("port").asText()) + get.get("path").asText(),
        "");
  }

  /** The URL of a named port. */
  String url(JsonNode pod, String scheme, String port) {
    for (JsonNode each : pod.at("/spec/containers/0/ports")) {
      if (each.get("name").asText().equals(port)) {
        return scheme + "://" + network.host(slot(pod)) + ":" + each.get("containerPort");
      }
    }
    throw new AssertionError("no port " + port);
  }

  String secret(JsonNode name, JsonNode key) throws Exception {
    return new String(
        plane
            .get(ControlPlane.CORE + "secrets/" + name.asText())
            .get("data")
            .get(key.asText())
            .binaryValue(),
        UTF_8);
  }

  private ChildProcess start(JsonNode pod) throws Exception {
    for (JsonNode container :
        pod.at("/spec/initContainers")) { // outside the namespace, to reach the API server
      List<String> command =
          new ArrayList<>(List.of("env", "KUBECONFIG=" + files.resolve("kubeconfig")));
      command.addAll(command(pod, container));
      ChildProcess init = ChildProcess.start(command, WorkDirectory.newLog("init"));
      assertThat(init.awaitEnd(ControlPlane.LIMIT)).as(init::logTail).isZero();
    }
    List<String> command = new ArrayList<>(network.wrapper(slot(pod)));
    String setup = "hostname " + name(pod) + " && mount --bind \"$0\" /etc/hosts && exec \"$@\"";
    command.addAll(List.of("unshare", "-u", "sh", "-c", setup, files.resolve("hosts").toString()));
    command.addAll(command(pod, pod.at("/spec/containers/0")));
    return ChildProcess.start(command, WorkDirectory.newLog(name(pod)));
  }

  private List<String> command(JsonNode pod, JsonNode container) throws Exception {
    List<String> words = new ArrayList<>();
    container.get("command").forEach(word -> words.add(word.asText()));
    for (JsonNode variable : container.get("env")) {
      String name = variable.get("name").asText();
      String value = value(pod, variable);
      words.replaceAll(word -> word.replace("$(" + name + ")", value));
      words.add(0, name + "=" + value);
    }
    for (JsonNode mount : container.get("volumeMounts")) {
      for (JsonNode volume : pod.at("/spec/volumes")) {
        if (volume.get("name").equals(mount.get("name"))) {
          String directory = directory(pod, volume);
          words.replaceAll(
              word ->
                  word.replaceAll("(?<=[=>])" + mount.get("mountPath").asText(), "@" + directory));
        }
      }
    }
    words.replaceAll(word -> word.replace("@", files + "/"));
    words.addAll(0, List.of("env", "HOME=" + files, "PATH=" + files + ":" + System.getenv("PATH")));
    return words;
  }

  private String value(JsonNode pod, JsonNode variable) throws Exception {
    JsonNode secret = variable.at("/valueFrom/secretKeyRef");
    return switch (variable.at("/valueFrom/fieldRef/fieldPath").asText()) {
      case "metadata.name" -> name(pod);
      case "spec.nodeName" -> "machine" + slot(pod) % 3;
      default ->
          secret.isMissingNode()
              ? variable.get("value").asText()
              : secret(secret.get("name"), secret.get("key"));
    };
  }

  /** Creates the directory of a volume, and returns its name. */
  private String directory(JsonNode pod, JsonNode volume) throws Exception {
    String name =
        volume
            .at("/persistentVolumeClaim/claimName")
            .asText(name(pod) + "-" + volume.get("name").asText());
    Path directory = Files.createDirectories(files.resolve(name));
    JsonNode secret = volume.path("secret");
    if (secret.path("optional").asBoolean()
        && !plane
            .get(ControlPlane.CORE + "secrets")
            .findValues("name")
            .contains(secret.get("secretName"))) {
      return name;
    } else if (secret.has("items")) {
      for (JsonNode item : secret.get("items")) {
        Files.writeString(
            directory.resolve(item.get("path").asText()),
            secret(secret.get("secretName"), item.get("key")));
      }
    } else if (secret.isObject()) {
      JsonNode data =
          plane.get(ControlPlane.CORE + "secrets/" + secret.get("secretName").asText()).get("data");
      for (var key : data.properties()) {
        Files.write(directory.resolve(key.getKey()), key.getValue().binaryValue());
      }
    }
    return name;
  }

  @Override
  public void close() {
    running.values().forEach(ChildProcess::kill9);
  }
}
