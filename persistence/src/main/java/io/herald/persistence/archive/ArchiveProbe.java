package io.herald.persistence.archive;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.nio.charset.StandardCharsets.UTF_8;

import akka.Done;
import io.herald.common.file.IoCallable;
import io.herald.persistence.archive.ArchiveException.Kind;
import io.herald.persistence.archive.ObjectStore.Content;
import io.herald.persistence.archive.ObjectStore.Digest;
import io.herald.persistence.archive.SegmentArchive.Access;
import io.herald.persistence.archive.SegmentArchive.Permission;
import io.herald.persistence.journal.FileErrors;
import io.herald.persistence.partition.ArchivedCopy;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.Collectors;

/**
 * Tests each kind of request that Herald needs, and identifies the archive. Thread-safe.
 *
 * <pre>
 * archive-id           a random number, written by the first node that finds none
 * probes/NODE          a random number for each run of a node
 * probes/NODE.counter  reveals a copy of the node's data directory; see {@link ArchiveOwner}
 * </pre>
 *
 * <p>A copy of an archive has the same ID, so that an archive can be moved. Equal IDs therefore do
 * not prove that nodes share an archive; they prove it by reading each other's probe objects.
 */
final class ArchiveProbe {
  private static final String ID_KEY = "archive-id";
  private static final String PROBES = "probes/";
  private static final HexFormat HEX = HexFormat.of();

  private final ObjectStore store;
  private final Workers workers;
  private final String location;
  private final ArchiveOwner owner;
  private final int nonce = ThreadLocalRandom.current().nextInt(1, Integer.MAX_VALUE);

  ArchiveProbe(ObjectStore store, Workers workers, String location, ArchiveOwner owner) {
    this.store = store;
    this.workers = workers;
    this.location = location;
    this.owner = owner;
  }

  private static String key(String id) {
    return PROBES + UUID.nameUUIDFromBytes(id.getBytes(UTF_8));
  }

  /**
   * Tests all request types against the archive. First checks whether this node's data directory
   * was copied. If so, the node takes a new ID, so that it does not overwrite the test object of
   * the original node.
   */
  CompletableFuture<Access> run() {
    Map<Permission, Throwable> ofCounter = new ConcurrentSkipListMap<>();
    return attempt(Permission.GET, ofCounter, () -> raiseCounter(ofCounter))
        .thenCompose(any -> run(key(owner.id()), ofCounter));
  }

  private int raiseCounter(Map<Permission, Throwable> failures) throws IOException {
    String id = owner.id();
    String key = key(id) + ".counter";
    OptionalLong next = owner.compare(id, read(key, Long.BYTES));
    try {
      if (next.isPresent()) {
        write(key, HEX.toHexDigits(next.getAsLong()));
      }
    } catch (IOException failure) {
      failures.put(Permission.PUT, failure);
    }
    return 0;
  }

  private CompletableFuture<Access> run(String key, Map<Permission, Throwable> ofCounter) {
    Map<Permission, Throwable> failures = new ConcurrentSkipListMap<>();
    var listed = attempt(Permission.LIST, failures, this::list);
    var deleted = attempt(Permission.DELETE, failures, this::delete);
    var written = attempt(Permission.PUT, failures, () -> write(key, nonce));
    var own = written.thenCompose(any -> attempt(Permission.GET, failures, () -> read(key)));
    var id =
        written.thenCompose(put -> attempt(Permission.GET, failures, () -> identify(put != 0)));
    return CompletableFuture.allOf(listed, deleted, own, id)
        .thenApply(
            all -> {
              if (written.join() != 0 && own.join() == 0) {
                failures.putIfAbsent(
                    Permission.GET,
                    new IOException("an object that was just written cannot be read"));
              }
              if (failures.isEmpty()) {
                failures.putAll(ofCounter);
              }
              String proof = own.join() == nonce ? key + " " + nonce : "";
              return new Access(
                  id.join(), proof, Set.copyOf(failures.keySet()), describe(failures));
            });
  }

  /** Runs a request. If it fails, records the failure and completes with 0. */
  private CompletableFuture<Integer> attempt(
      Permission permission, Map<Permission, Throwable> failures, IoCallable<Integer> request) {
    return workers
        .submit(request)
        .exceptionally(
            failure -> {
              boolean isGet =
                  failure instanceof ObjectStore.DeniedException denied && denied.isReadBack;
              failures.putIfAbsent(isGet ? Permission.GET : permission, failure);
              return 0;
            });
  }

  private int list() throws IOException {
    return store.list(PROBES, Optional.empty(), 1).objects().size();
  }

  /** Deletes a nonexistent object, which is enough to test the permission. */
  private int delete() throws IOException {
    store.delete(PROBES + "none");
    return 0;
  }

  /** Reads or creates the archive's ID. A new ID is read back, as another node may write too. */
  private int identify(boolean canWrite) throws IOException {
    int id = read(ID_KEY);
    if (id != 0 || !canWrite) {
      return id;
    }
    write(ID_KEY, ThreadLocalRandom.current().nextInt(1, ArchivedCopy.ARCHIVE_ID_MAX + 1));
    return read(ID_KEY);
  }

  private int write(String name, int number) throws IOException {
    write(name, HEX.toHexDigits(number));
    return number;
  }

  private void write(String name, String line) throws IOException {
    byte[] bytes = (line + "\n").getBytes(US_ASCII);
    Content content = () -> new ByteArrayInputStream(bytes);
    store.put(name, content, Digest.of(content));
  }

  private int read(String name) throws IOException {
    return (int) read(name, Integer.BYTES);
  }

  /** Reads a line with a hexadecimal number. Returns 0 if the object is missing or corrupt. */
  private long read(String name, int numberBytes) throws IOException {
    int bytes = 2 * numberBytes + 1;
    try {
      String text = new String(store.get(name, bytes, 0, bytes), US_ASCII);
      return text.matches("[0-9a-f]+\n") ? HexFormat.fromHexDigitsToLong(text.strip()) : 0;
    } catch (ArchiveException e) {
      if (e.kind() == Kind.UNAVAILABLE) {
        throw e;
      }
      return 0;
    }
  }

  /** Checks that this archive has another node's probe object. Blocks. */
  Done verify(String proof) throws IOException {
    String[] parts = proof.split(" ", -1);
    int found = ObjectArchive.isKey(parts[0]) ? read(parts[0]) : 0;
    if (found == 0) {
      throw ObjectStore.missing();
    } else if (!proof.equals(parts[0] + " " + found)) {
      throw new ArchiveException(Kind.CORRUPT, "the object is from another run of the node");
    }
    return Done.getInstance();
  }

  private String describe(Map<Permission, Throwable> failures) {
    if (failures.isEmpty()) {
      return "";
    }
    List<Permission> denied =
        failures.keySet().stream()
            .filter(each -> ObjectStore.isDenied(failures.get(each)))
            .toList();
    List<Permission> named = denied.isEmpty() ? List.copyOf(failures.keySet()) : denied;
    String verbs = named.stream().map(Permission::name).collect(Collectors.joining(", "));
    Throwable first = failures.get(named.get(0));
    String reason = FileErrors.describe(first);
    if (denied.isEmpty()) {
      return "%s requests to the archive %s fail: %s".formatted(verbs, location, reason);
    }
    String actions = denied.stream().map(each -> each.action).collect(Collectors.joining(", "));
    String advice = first instanceof ObjectStore.DeniedException ? "; grant " + actions : "";
    return "the archive %s denies %s requests (%s)%s".formatted(location, verbs, reason, advice);
  }
}
