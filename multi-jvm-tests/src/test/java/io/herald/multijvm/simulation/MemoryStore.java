package io.herald.multijvm.simulation;

import io.herald.persistence.archive.ObjectStore;
import io.herald.persistence.archive.SegmentArchive.Listed;
import io.herald.persistence.backup.Destination;
import java.io.IOException;
import java.io.InputStream;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.NavigableMap;
import java.util.Optional;

/** The objects of a backup's destination. Requests take no time and never fail. */
public class MemoryStore implements ObjectStore {
  protected static final int DELETION = -1;

  private final NavigableMap<String, byte[]> objects;

  /** Uses the map without copying it. */
  public MemoryStore(NavigableMap<String, byte[]> objects) {
    this.objects = objects;
  }

  /** Opens the destination for the running host. */
  public final Destination open() {
    return new Destination(this, "s3://backups", Duration.ofSeconds(30));
  }

  /** Runs before each read or listing. */
  protected void beforeRead(String keyOrPrefix) throws IOException {}

  /** Writes so many bytes, or makes a {@link #DELETION}, by running {@code effect}. */
  protected void change(String key, int bytes, Runnable effect) throws IOException {
    effect.run();
  }

  @Override
  public final void put(String key, Content content, Digest digest) throws IOException {
    try (InputStream in = content.open()) {
      byte[] bytes = in.readAllBytes();
      change(key, bytes.length, () -> objects.put(key, bytes));
    }
  }

  @Override
  public final void putIfAbsent(String key, Content content, Digest digest) throws IOException {
    try (InputStream in = content.open()) {
      byte[] bytes = in.readAllBytes();
      change(key, bytes.length, () -> objects.putIfAbsent(key, bytes));
    }
  }

  @Override
  public final void delete(String key) throws IOException {
    change(key, DELETION, () -> objects.remove(key));
  }

  @Override
  public final byte[] get(String key, long objectBytes, long position, int bytes)
      throws IOException {
    beforeRead(key);
    byte[] object = objects.get(key);
    if (object == null) {
      throw ObjectStore.missing();
    }
    ObjectStore.checkSize(object.length, objectBytes);
    return Arrays.copyOfRange(object, (int) position, (int) position + bytes);
  }

  @Override
  public final Page list(String prefix, Optional<String> token, int objectsMax) throws IOException {
    beforeRead(prefix);
    List<Listed> listed =
        objects.subMap(prefix, prefix + Character.MAX_VALUE).entrySet().stream()
            .map(each -> new Listed(each.getKey(), each.getValue().length))
            .toList();
    return new Page(listed, Optional.empty());
  }
}
