package io.herald.persistence.archive;

import akka.actor.ClassicActorSystemProvider;
import io.herald.cluster.runtime.HeapBudget;
import io.herald.multijvm.simulation.Simulation.Host;
import io.herald.persistence.archive.SegmentArchive.Listed;
import java.io.IOException;
import java.io.InputStream;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/** The object store of the simulation, below the real {@link ObjectArchive}. */
public final class SimulatedArchive implements ObjectStore {
  /** The objects, and how requests for them fail. */
  public interface Bucket {
    /** {@code down}, {@code hang}, {@code short-list}, or the verbs to deny. */
    Set<String> faults();

    Map<String, byte[]> objects();

    /** Called before an object is stored. */
    void uploading(String key);
  }

  private final Host host = Host.running();
  private final Bucket bucket;

  private SimulatedArchive(Bucket bucket) {
    this.bucket = bucket;
  }

  /** Opens the archive for the running host. */
  public static SegmentArchive open(
      ClassicActorSystemProvider system, Bucket bucket, ArchiveOwner owner) {
    Duration timeout =
        system.classicSystem().settings().config().getDuration(ObjectArchive.TIMEOUT);
    return new ObjectArchive(
        system, "s3://bucket", new SimulatedArchive(bucket), timeout, HeapBudget.READS, 0, owner);
  }

  private void request(String verb) throws IOException {
    host.pause(host.simulation().delay(20_000));
    boolean hasHung = bucket.faults().contains("hang");
    while (bucket.faults().contains("hang")) {
      host.pause(500_000_000);
      Workers.onTimeout(() -> {}); // throws once the call has timed out
    }
    if (hasHung || bucket.faults().contains("down")) {
      throw new IOException("503 ServiceUnavailable");
    } else if (bucket.faults().contains(verb)) {
      throw new DeniedException("403 AccessDenied", null);
    }
  }

  @Override
  public void putIfAbsent(String key, Content content, Digest digest) {
    throw new AssertionError("an archive has no conditional writes");
  }

  /** Like {@link S3Store}, it reads the object's size back. */
  @Override
  public void put(String key, Content content, Digest digest) throws IOException {
    request("PUT");
    bucket.uploading(key);
    try (InputStream in = content.open()) {
      bucket.objects().put(key, in.readAllBytes());
    }
    try {
      request("GET");
    } catch (DeniedException denied) {
      throw new DeniedException(denied.getMessage(), denied, true);
    }
  }

  @Override
  public byte[] get(String key, long objectBytes, long position, int bytes) throws IOException {
    request("GET");
    byte[] object = bucket.objects().get(key);
    if (object == null) {
      throw ObjectStore.missing();
    }
    ObjectStore.checkSize(object.length, objectBytes);
    Workers.progress();
    return Arrays.copyOfRange(object, (int) position, (int) position + bytes);
  }

  @Override
  public void delete(String key) throws IOException {
    request("DELETE");
    bucket.objects().remove(key);
  }

  @Override
  public Page list(String prefix, Optional<String> token, int objectsMax) throws IOException {
    request("LIST");
    boolean isShort = bucket.faults().contains("short-list");
    List<Listed> listed =
        bucket.objects().entrySet().stream()
            .filter(each -> each.getKey().startsWith(prefix))
            .filter(each -> !isShort || each.getKey().hashCode() % 2 != 0)
            .map(each -> new Listed(each.getKey(), each.getValue().length))
            .toList();
    return new Page(listed, Optional.empty());
  }
}
