package io.herald.testkit;

import java.io.File;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.Proxy;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * A real S3 server (MinIO) with one bucket, in its own process. It can be stopped and restarted at
 * the same address. Start a test with {@code assumeTrue(S3Server.isInstalled(), S3Server.MISSING)}.
 */
public final class S3Server implements AutoCloseable {
  /** Why a test is skipped without the server. */
  public static final String MISSING =
      "needs minio on the PATH, or its directory in -Dherald.s3 or S3_SERVER_DIR; install it with:"
          + " micromamba create -p /tmp/s3 -c conda-forge minio-server";

  /** The name of the bucket. */
  public static final String BUCKET = "herald";

  /** The environment variables with which a process can access the bucket. */
  public static final Map<String, String> CREDENTIALS =
      Map.of("AWS_ACCESS_KEY_ID", "herald-test", "AWS_SECRET_ACCESS_KEY", "herald-test-secret");

  private final Path directory;
  private final String address = FreePort.address();
  private final Thread atExit = new Thread(this::stop);
  private Process process;

  /** Starts a server that keeps its objects and its log in the given directory. */
  public S3Server(Path directory) throws IOException {
    this.directory = directory;
    Files.createDirectories(directory.resolve("objects").resolve(BUCKET));
    Runtime.getRuntime().addShutdownHook(atExit);
    start();
  }

  /** Whether the server's program was found. */
  public static boolean isInstalled() {
    return program().isPresent();
  }

  private static Optional<Path> program() {
    return Stream.of(
            System.getProperty("herald.s3"), System.getenv("S3_SERVER_DIR"), System.getenv("PATH"))
        .flatMap(Stream::ofNullable)
        .flatMap(paths -> Stream.of(paths.split(File.pathSeparator, -1)))
        .map(path -> Path.of(path, "minio").toAbsolutePath())
        .filter(path -> Files.isRegularFile(path) && Files.isExecutable(path))
        .findFirst();
  }

  /** Gives {@link #CREDENTIALS} to the nodes that run in this JVM. */
  public static void setCredentialProperties() {
    System.setProperty("aws.accessKeyId", CREDENTIALS.get("AWS_ACCESS_KEY_ID"));
    System.setProperty("aws.secretAccessKey", CREDENTIALS.get("AWS_SECRET_ACCESS_KEY"));
  }

  /** The URL for {@code --archive-endpoint}. */
  public String endpoint() {
    return "http://" + address;
  }

  /** The flags of a node that archives under a prefix in the bucket. */
  public List<String> flags(String prefix) {
    return List.of("--archive=s3://" + BUCKET + "/" + prefix, "--archive-endpoint=" + endpoint());
  }

  /** Starts the server after {@link #stop}, and waits until it is ready. */
  public synchronized void start() throws IOException {
    Path log = directory.resolve("minio.log");
    var command =
        new ProcessBuilder(
            program().orElseThrow(() -> new IOException(MISSING)).toString(),
            "server",
            "--address=" + address,
            "--certs-dir=" + directory.resolve("certs"),
            directory.resolve("objects").toString());
    Map<String, String> environment = command.environment();
    environment.put("MINIO_ROOT_USER", CREDENTIALS.get("AWS_ACCESS_KEY_ID"));
    environment.put("MINIO_ROOT_PASSWORD", CREDENTIALS.get("AWS_SECRET_ACCESS_KEY"));
    environment.put("MINIO_BROWSER", "off");
    environment.put("MINIO_UPDATE", "off");
    process = command.redirectErrorStream(true).redirectOutput(log.toFile()).start();
    Await.until(
        () -> "MinIO is ready; see " + log,
        Duration.ofSeconds(60),
        () -> !process.isAlive() || isReady());
    if (!process.isAlive()) {
      throw new IOException("MinIO exited: " + Files.readString(log));
    }
  }

  /** An anonymous request gets 503 until the server has loaded its buckets, and then 403. */
  private boolean isReady() {
    try {
      var url = URI.create(endpoint() + "/" + BUCKET).toURL();
      var connection = (HttpURLConnection) url.openConnection(Proxy.NO_PROXY);
      connection.setConnectTimeout(Await.limitMillis());
      connection.setReadTimeout(Await.limitMillis());
      try {
        return connection.getResponseCode() == HttpURLConnection.HTTP_FORBIDDEN;
      } finally {
        connection.disconnect();
      }
    } catch (IOException notYet) {
      return false;
    }
  }

  /** Kills the server. Its objects are kept. */
  public synchronized void stop() {
    if (process != null) {
      Await.exitCode(process.destroyForcibly(), Duration.ofSeconds(30));
    }
  }

  @Override
  public void close() {
    stop();
    Runtime.getRuntime().removeShutdownHook(atExit);
  }
}
