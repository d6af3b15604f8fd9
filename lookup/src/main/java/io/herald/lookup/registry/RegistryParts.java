package io.herald.lookup.registry;

import java.util.Arrays;
import java.util.Collections;
import java.util.List;

/** The whole registry, split into {@link #COUNT} parts by hash. Immutable. */
final class RegistryParts {
  /** The number of parts. It must never change, because all nodes derive the keys from it. */
  static final int COUNT = 1024;

  static final RegistryParts EMPTY =
      new RegistryParts(
          Collections.nCopies(COUNT, RegistryPart.EMPTY).toArray(RegistryPart[]::new));

  private static final int CHECKSUMS = 64;

  private final RegistryPart[] parts;
  private volatile List<Long> checksums; // null until first used

  private RegistryParts(RegistryPart[] parts) {
    this.parts = parts;
  }

  static int index(String topic) {
    return spread(topic.hashCode());
  }

  static int index(ProducerId id) {
    // Computed explicitly, because all nodes must agree and a record's hash code is unspecified.
    int owner = id.owner().address().hashCode() * 31 + Long.hashCode(id.owner().incarnation());
    return spread(owner * 31 + Long.hashCode(id.serial()));
  }

  private static int spread(int hash) {
    int mixed = hash * 0x9E3779B9; // golden ratio: spreads similar hashes
    return (mixed >>> 16) & (COUNT - 1);
  }

  RegistryPart part(int index) {
    return parts[index];
  }

  List<RegistryPart> all() {
    return Arrays.asList(parts);
  }

  /** The sums of the stamps in equal ranges of parts. Every change writes a higher stamp. */
  List<Long> checksums() {
    if (checksums == null) {
      long[] sums = new long[CHECKSUMS];
      for (int index = 0; index < COUNT; index++) {
        sums[index * CHECKSUMS / COUNT] += parts[index].stampSum();
      }
      checksums = Arrays.stream(sums).boxed().toList();
    }
    return checksums;
  }

  RegistryParts with(int index, RegistryPart part) {
    RegistryPart[] changed = parts.clone();
    changed[index] = part;
    return new RegistryParts(changed);
  }

  TopicRows topic(String name) {
    return parts[index(name)].topic(name);
  }

  /** The producer's last replicated state, or null if it has disconnected. */
  ProducerSlot.ProducerState producer(ProducerId id) {
    return parts[index(id)].slot(id.owner()).producers().get(id.serial());
  }
}
