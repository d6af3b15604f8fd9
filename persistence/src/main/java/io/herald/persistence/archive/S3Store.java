package io.herald.persistence.archive;

import io.herald.cluster.runtime.RandomName;
import io.herald.common.file.IoCallable;
import io.herald.config.ArchiveSettings;
import io.herald.config.ArchiveSettings.Bucket;
import io.herald.persistence.archive.ArchiveException.Kind;
import io.herald.persistence.archive.SegmentArchive.Listed;
import java.io.ByteArrayInputStream;
import java.io.EOFException;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.URI;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.apache.commons.io.function.Uncheck;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import software.amazon.awssdk.awscore.exception.AwsErrorDetails;
import software.amazon.awssdk.core.ResponseInputStream;
import software.amazon.awssdk.core.checksums.RequestChecksumCalculation;
import software.amazon.awssdk.core.checksums.ResponseChecksumValidation;
import software.amazon.awssdk.core.exception.SdkClientException;
import software.amazon.awssdk.core.exception.SdkException;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.http.ExecutableHttpRequest;
import software.amazon.awssdk.http.HttpExecuteRequest;
import software.amazon.awssdk.http.SdkHttpClient;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.regions.providers.AwsProfileRegionProvider;
import software.amazon.awssdk.regions.providers.AwsRegionProviderChain;
import software.amazon.awssdk.regions.providers.SystemSettingsRegionProvider;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.S3ClientBuilder;
import software.amazon.awssdk.services.s3.model.GetObjectRequest;
import software.amazon.awssdk.services.s3.model.GetObjectResponse;
import software.amazon.awssdk.services.s3.model.ListObjectsV2Request;
import software.amazon.awssdk.services.s3.model.ListObjectsV2Response;
import software.amazon.awssdk.services.s3.model.PutObjectRequest;
import software.amazon.awssdk.services.s3.model.S3Exception;
import software.amazon.awssdk.services.s3.model.S3Object;
import software.amazon.awssdk.services.s3.model.ServerSideEncryption;

/** Objects in an S3 bucket. A node without a bucket never loads this class or the AWS SDK. */
final class S3Store implements ObjectStore {
  private static final Logger LOG = LoggerFactory.getLogger(S3Store.class);

  private static final int FORBIDDEN = 403;
  private static final int PRECONDITION_FAILED = 412;
  private static final int RANGE_NOT_SATISFIABLE = 416;

  private final ArchiveSettings settings;
  private final Bucket bucket;
  private final Optional<String> endpoint;
  private final Duration timeout;
  private volatile S3Client client;

  private S3Store(ArchiveSettings settings, Duration timeout) {
    this.settings = settings;
    this.bucket = settings.bucket().orElseThrow();
    this.endpoint =
        Stream.of(
                settings.archiveEndpoint(),
                System.getenv("AWS_ENDPOINT_URL_S3"),
                System.getenv("AWS_ENDPOINT_URL"))
            .filter(url -> url != null && !url.isEmpty())
            .findFirst();
    this.timeout = timeout;
  }

  /** Creates the store without contacting it; the settings must name a bucket. */
  static ObjectStore of(ArchiveSettings settings, Duration timeout) {
    return new S3Store(settings, timeout);
  }

  /** Built on first use, because finding the region can block or fail. */
  private synchronized S3Client client() throws IOException {
    if (client == null) {
      S3ClientBuilder builder =
          S3Client.builder()
              .httpClient(new Throttled(new AbortableConnections(timeout)))
              .serviceConfiguration(
                  s3 -> s3.chunkedEncodingEnabled(settings.archiveChunkedEncoding()))
              // By default, the SDK adds a trailing checksum, which needs chunked encoding.
              .requestChecksumCalculation(RequestChecksumCalculation.WHEN_REQUIRED)
              .responseChecksumValidation(ResponseChecksumValidation.WHEN_REQUIRED);
      endpoint.ifPresent(
          url ->
              builder
                  .endpointOverride(URI.create(url))
                  .forcePathStyle(!settings.archiveVirtualHost())
                  .region(region()));
      client = builder.build();
      Workers.progress();
    }
    return client;
  }

  /** The region for a custom endpoint. It is only used for signing; most vendors accept any. */
  private static Region region() {
    return new AwsRegionProviderChain(
            new SystemSettingsRegionProvider(),
            new AwsProfileRegionProvider(),
            () -> Region.US_EAST_1)
        .getRegion();
  }

  @Override
  public void put(String key, Content content, Digest digest) throws IOException {
    put(key, content, digest, null);
  }

  /** Some servers ignore the condition, so this first tries to overwrite a test object. */
  @Override
  public void putIfAbsent(String key, Content content, Digest digest) throws IOException {
    String test = RandomName.of(key + "-test-");
    Content first = () -> new ByteArrayInputStream(new byte[1]);
    Content second = () -> new ByteArrayInputStream(new byte[2]);
    put(test, first, Digest.of(first));
    try {
      putConditionally(test, second, Digest.of(second));
      if (storedBytes(test) != 1) {
        throw new IOException("the server ignores conditional writes (If-None-Match)");
      }
    } finally {
      try {
        delete(test);
      } catch (IOException failure) { // the credentials need not allow it
        LOG.debug("Cannot delete {}", test, failure);
      }
    }
    putConditionally(key, content, digest);
  }

  private void putConditionally(String key, Content content, Digest digest) throws IOException {
    try {
      put(key, content, digest, "*");
    } catch (IOException failure) {
      int status = failure.getCause() instanceof S3Exception error ? error.statusCode() : 0;
      if (status != PRECONDITION_FAILED && !wasCutOffByExisting(key, failure)) {
        throw failure;
      }
    }
  }

  /** MinIO rejects the condition before it has read the body, which can fail the write instead. */
  private boolean wasCutOffByExisting(String key, IOException failure) {
    try {
      return failure.getCause() instanceof SdkClientException && storedBytes(key) >= 0;
    } catch (IOException missing) {
      return false;
    }
  }

  private long storedBytes(String key) throws IOException {
    return call(() ->
            client().headObject(it -> it.bucket(bucket.name()).key(bucket.prefix() + key)))
        .contentLength();
  }

  private void put(String key, Content content, Digest digest, String ifNoneMatch)
      throws IOException {
    String name = bucket.prefix() + key;
    PutObjectRequest request =
        PutObjectRequest.builder()
            .bucket(bucket.name())
            .key(name)
            .ifNoneMatch(ifNoneMatch)
            .contentMD5(digest.md5())
            .applyMutation(this::encrypt)
            .build();
    RequestBody body =
        RequestBody.fromContentProvider(
            () -> open(content), digest.bytes(), "application/octet-stream");
    call(() -> client().putObject(request, body));
    Workers.progress();
    try {
      ObjectStore.checkSize(storedBytes(key), digest.bytes());
    } catch (DeniedException e) { // HEAD needs the permission for GET
      throw new DeniedException(e.getMessage(), e, true);
    }
  }

  private void encrypt(PutObjectRequest.Builder request) {
    request.serverSideEncryption(
        switch (settings.archiveSse()) {
          case NONE -> null;
          case S3 -> ServerSideEncryption.AES256;
          case KMS -> ServerSideEncryption.AWS_KMS;
        });
    if (!settings.archiveSseKmsKey().isEmpty()) {
      request.ssekmsKeyId(settings.archiveSseKmsKey());
    }
  }

  private static InputStream open(Content content) {
    return Uncheck.get(() -> reportingProgress(content.open()));
  }

  private static InputStream reportingProgress(InputStream stream) {
    return new FilterInputStream(stream) {
      @Override
      public int read(byte[] target, int offset, int length) throws IOException {
        Workers.progress();
        return in.read(target, offset, length);
      }
    };
  }

  @Override
  public byte[] get(String key, long objectBytes, long position, int bytes) throws IOException {
    String range = position + "-" + (position + bytes - 1);
    GetObjectRequest request =
        GetObjectRequest.builder()
            .bucket(bucket.name())
            .key(bucket.prefix() + key)
            .range("bytes=" + range)
            .build();
    try (ResponseInputStream<GetObjectResponse> body = call(() -> client().getObject(request))) {
      try {
        checkRange(body.response(), range, objectBytes, bytes);
      } catch (IOException e) {
        body.abort();
        throw e;
      }
      var content = new byte[bytes];
      if (reportingProgress(body).readNBytes(content, 0, bytes) < bytes) {
        throw new EOFException("the connection was closed during the response");
      }
      return content;
    }
  }

  private static void checkRange(
      GetObjectResponse response, String range, long objectBytes, int bytes) throws IOException {
    String actual = response.contentRange();
    if (actual == null && bytes == objectBytes && response.contentLength() != null) {
      ObjectStore.checkSize(response.contentLength(), objectBytes);
      return;
    }
    if (actual != null && actual.matches(".*/[0-9]{1,18}")) {
      ObjectStore.checkSize(Long.parseLong(actual.substring(actual.indexOf('/') + 1)), objectBytes);
    }
    if (actual == null || !actual.startsWith("bytes " + range + "/")) {
      throw new IOException("the server did not return the requested range " + range);
    }
  }

  @Override
  public void delete(String key) throws IOException {
    String name = bucket.prefix() + key;
    try {
      call(() -> client().deleteObject(request -> request.bucket(bucket.name()).key(name)));
    } catch (ArchiveException e) {
      if (e.kind() != Kind.MISSING) { // Amazon ignores missing objects, but others do not
        throw e;
      }
    }
  }

  @Override
  public Page list(String prefix, Optional<String> token, int objectsMax) throws IOException {
    ListObjectsV2Request request =
        ListObjectsV2Request.builder()
            .bucket(bucket.name())
            .prefix(bucket.prefix() + prefix)
            .maxKeys(objectsMax)
            .continuationToken(token.orElse(null))
            .build();
    ListObjectsV2Response page = call(() -> client().listObjectsV2(request));
    List<Listed> objects =
        page.contents().stream()
            .map(this::listed)
            .filter(object -> ObjectArchive.isKey(object.key()))
            .toList();
    Optional<String> next =
        Optional.ofNullable(page.nextContinuationToken()).filter(text -> !text.isEmpty());
    if (next.isEmpty() ? Boolean.TRUE.equals(page.isTruncated()) : next.equals(token)) {
      throw new IOException("the listing is truncated, but has no new continuation token");
    }
    return new Page(objects, next);
  }

  private Listed listed(S3Object object) {
    return new Listed(object.key().substring(bucket.prefix().length()), object.size());
  }

  private static <T> T call(IoCallable<T> request) throws IOException {
    try {
      return request.run();
    } catch (S3Exception e) {
      throw translate(e);
    } catch (SdkException | UncheckedIOException e) {
      throw translateCause(e);
    }
  }

  private static IOException translate(S3Exception error) {
    Optional<AwsErrorDetails> details = Optional.ofNullable(error.awsErrorDetails());
    String code = details.map(AwsErrorDetails::errorCode).orElse("");
    if (code.equals("NoSuchKey")) {
      return ObjectStore.missing();
    }
    if (error.statusCode() == RANGE_NOT_SATISFIABLE) {
      return new ArchiveException(Kind.CORRUPT, "the object is truncated", error);
    }
    String reason =
        details
            .map(AwsErrorDetails::errorMessage)
            .map(message -> code.isEmpty() ? message : code + ": " + message)
            .orElse("check the bucket, the region, the credentials and their permissions");
    String message = "HTTP %d, %s".formatted(error.statusCode(), reason);
    return error.statusCode() == FORBIDDEN
        ? new DeniedException(message, error)
        : new IOException(message, error);
  }

  /** Unwraps an SDK exception, which can wrap a network error or a failure to read the content. */
  private static IOException translateCause(RuntimeException error) {
    for (Throwable cause = error; cause != null; cause = cause.getCause()) {
      if (cause instanceof ArchiveException local) {
        return local;
      } else if (cause instanceof UnknownHostException) { // the SDK's message omits the host
        return new IOException("cannot reach the endpoint: " + cause.getMessage(), error);
      }
    }
    String message = String.valueOf(error.getMessage());
    if (message.startsWith("Unable to load credentials")) {
      message = "no credentials found; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or a role";
    } else if (message.startsWith("Unable to load region")) {
      message = "no region found; set AWS_REGION, or the endpoint for another vendor";
    }
    return new IOException(message, error);
  }

  @Override
  public void close() {
    S3Client built = client;
    if (built != null) {
      built.close();
    }
  }

  /**
   * Applies the upload rate limit to request bodies as they are sent. Throttling the content stream
   * instead would halve the rate whenever the SDK reads it twice, to sign it and to send it.
   */
  private record Throttled(SdkHttpClient http) implements SdkHttpClient {
    @Override
    public ExecutableHttpRequest prepareRequest(HttpExecuteRequest request) {
      HttpExecuteRequest.Builder copy = HttpExecuteRequest.builder().request(request.httpRequest());
      request
          .contentStreamProvider()
          .ifPresent(body -> copy.contentStreamProvider(() -> throttled(body.newStream())));
      return http.prepareRequest(copy.build());
    }

    private static InputStream throttled(InputStream body) {
      return new FilterInputStream(body) {
        @Override
        public int read(byte[] target, int offset, int length) throws IOException {
          int count = in.read(target, offset, length);
          Workers.throttle(Math.max(0, count));
          return count;
        }
      };
    }

    @Override
    public void close() {
      http.close();
    }
  }
}
