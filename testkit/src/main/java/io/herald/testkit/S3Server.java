package io.herald.testkit;

import io.herald.testkit.tls.KeyFormat;
import io.herald.testkit.tls.KeyKind;
import io.herald.testkit.tls.TestCertificates;
import io.herald.testkit.tls.TestIdentity;
import java.io.File;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.Proxy;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import javax.net.ssl.HttpsURLConnection;

/**
 * A real S3 server with one bucket, in its own process. It can be stopped and restarted at the same
 * address. Start a test with {@code assumeTrue(vendor.isInstalled(), vendor.missing())}.
 */
public final class S3Server implements AutoCloseable {

  /** The name of the bucket. */
  public static final String BUCKET = "herald";

  /** The environment variables with which a process can access the bucket. */
  public static final Map<String, String> CREDENTIALS =
      Map.of("AWS_ACCESS_KEY_ID", "herald-test", "AWS_SECRET_ACCESS_KEY", "herald-test-secret");

  /** The domain under which MinIO accepts virtual-host requests. It is not in the DNS. */
  public static final String DOMAIN = "s3.test";

  /** The name of MinIO's only KMS key. */
  public static final String KMS_KEY = "herald-key";

  /** An implementation of S3. */
  public enum Vendor {
    MINIO("minio", "minio-server"),
    SEAWEEDFS("weed", "seaweedfs");

    private final String program;
    private final String condaPackage;

    Vendor(String program, String condaPackage) {
      this.program = program;
      this.condaPackage = condaPackage;
    }

    /** Whether the server's program is on the PATH. */
    public boolean isInstalled() {
      return Programs.find(program).isPresent();
    }

    /** Why a test is skipped without the server. */
    public String missing() {
      return "needs %s on the PATH; conda-forge has it in %s".formatted(program, condaPackage);
    }
  }

  private final Vendor vendor;
  private final TestCertificates authority; // null without TLS
  private final ProcessBuilder command;
  private final Path directory;
  private final int port = FreePort.onLoopback().getPort();
  private final int filerPort = FreePort.onLoopback().getPort(); // only for SeaweedFS
  private final List<Integer> ports = new ArrayList<>(List.of(port, filerPort));
  private final Thread atExit = new Thread(this::stop);
  private Process process;

  /** Starts a server that keeps its objects and its log in the given directory. */
  public S3Server(Vendor vendor, Path directory) throws IOException {
    this(vendor, directory, null);
  }

  private S3Server(Vendor vendor, Path directory, TestCertificates authority) throws IOException {
    this.vendor = vendor;
    this.directory = Files.createDirectories(directory);
    this.authority = authority;
    this.command = vendor == Vendor.MINIO ? minio() : seaweedFs();
    Runtime.getRuntime().addShutdownHook(atExit);
    start();
  }

  /** Starts MinIO with HTTPS, and with a certificate that also covers the bucket's virtual host. */
  public static S3Server withTls(Path directory, TestCertificates authority) throws IOException {
    Path certs = Files.createDirectories(directory.resolve("certs"));
    TestIdentity identity = authority.issue("s3", KeyKind.EC_P256, BUCKET + "." + DOMAIN);
    identity.writeCertificate(certs.resolve("public.crt"));
    identity.writeKey(certs.resolve("private.key"), KeyFormat.PKCS8);
    return new S3Server(Vendor.MINIO, directory, authority);
  }

  private ProcessBuilder minio() throws IOException {
    Files.createDirectories(directory.resolve("objects").resolve(BUCKET));
    var minio =
        new ProcessBuilder(
            vendor.program,
            "server",
            "--address=127.0.0.1:" + port,
            "--certs-dir=" + directory.resolve("certs"),
            directory.resolve("objects").toString());
    Map<String, String> environment = minio.environment();
    environment.put("MINIO_ROOT_USER", CREDENTIALS.get("AWS_ACCESS_KEY_ID"));
    environment.put("MINIO_ROOT_PASSWORD", CREDENTIALS.get("AWS_SECRET_ACCESS_KEY"));
    environment.put("MINIO_BROWSER", "off");
    environment.put("MINIO_UPDATE", "off");
    environment.put("MINIO_DOMAIN", DOMAIN);
    environment.put(
        "MINIO_KMS_SECRET_KEY", KMS_KEY + ":" + Base64.getEncoder().encodeToString(new byte[32]));
    return minio;
  }

  private ProcessBuilder seaweedFs() {
    var weed =
        new ProcessBuilder(
            vendor.program,
            "-logtostderr",
            "server",
            "-dir=" + directory,
            "-ip=127.0.0.1",
            "-master.telemetry=false",
            "-master.electionTimeout=1s",
            "-master.volumeSizeLimitMB=256",
            "-volume.max=32",
            "-volume.minFreeSpace=0",
            "-filer.port=" + filerPort,
            "-s3",
            "-s3.port=" + port,
            "-s3.port.iceberg=0");
    for (String flag :
        List.of(
            "master.port",
            "master.port.grpc",
            "volume.port",
            "volume.port.grpc",
            "filer.port.grpc",
            "s3.port.grpc")) {
      int other = FreePort.onLoopback().getPort();
      ports.add(other);
      weed.command().add("-" + flag + "=" + other);
    }
    weed.environment().putAll(CREDENTIALS);
    return weed;
  }

  /** Gives {@link #CREDENTIALS} to the nodes that run in this JVM. */
  public static void setCredentialProperties() {
    System.setProperty("aws.accessKeyId", CREDENTIALS.get("AWS_ACCESS_KEY_ID"));
    System.setProperty("aws.secretAccessKey", CREDENTIALS.get("AWS_SECRET_ACCESS_KEY"));
  }

  /** The URL for {@code --archive-endpoint}. */
  public String endpoint() {
    return (authority == null ? "http" : "https") + "://127.0.0.1:" + port;
  }

  /** The flags of a node that archives under a prefix in the bucket. */
  public List<String> flags(String prefix) {
    return List.of("--archive=s3://" + BUCKET + "/" + prefix, "--archive-endpoint=" + endpoint());
  }

  /** Starts the server after {@link #stop}, and waits until it is ready. */
  public synchronized void start() throws IOException {
    Path log = directory.resolve("server.log");
    process = command.redirectErrorStream(true).redirectOutput(log.toFile()).start();
    Await.until(
        () -> vendor + " is ready; see " + log,
        Duration.ofSeconds(60),
        () -> !process.isAlive() || isReady());
    if (!process.isAlive()) {
      throw new IOException(vendor + " exited: " + Files.readString(log));
    }
  }

  /**
   * An anonymous request gets 403 once the server has loaded its buckets. In SeaweedFS, storing a
   * file creates the bucket, and shows that its volumes are available.
   */
  private boolean isReady() {
    String file = "http://127.0.0.1:" + filerPort + "/buckets/" + BUCKET + "/ready";
    try {
      return status("GET", endpoint() + "/" + BUCKET) == HttpURLConnection.HTTP_FORBIDDEN
          && (vendor == Vendor.MINIO || status("PUT", file) == HttpURLConnection.HTTP_CREATED);
    } catch (IOException notYet) {
      return false;
    }
  }

  private int status(String method, String url) throws IOException {
    var connection = (HttpURLConnection) URI.create(url).toURL().openConnection(Proxy.NO_PROXY);
    connection.setConnectTimeout(Await.limitMillis());
    connection.setReadTimeout(Await.limitMillis());
    connection.setRequestMethod(method);
    if (connection instanceof HttpsURLConnection secure) {
      secure.setSSLSocketFactory(authority.clientContext().getSocketFactory());
    }
    try {
      if (method.equals("PUT")) {
        connection.setDoOutput(true);
        connection.getOutputStream().write(1);
      }
      return connection.getResponseCode();
    } finally {
      connection.disconnect();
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
    for (File file : new File("/tmp").listFiles((parent, name) -> isOwnSocket(name))) {
      file.deleteOnExit();
    }
  }

  /** SeaweedFS leaves a Unix socket for most of its ports, at a fixed path. */
  private boolean isOwnSocket(String name) {
    return name.startsWith("seaweedfs-")
        && ports.stream().anyMatch(own -> name.endsWith("-" + own + ".sock"));
  }
}
