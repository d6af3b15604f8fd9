package io.herald.persistence.replicated.membership;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.herald.config.Endpoint;
import io.herald.persistence.journal.PrivateDirectory;
import io.herald.persistence.journal.RestoreMark;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;

/**
 * This node's member ID and cluster, stored in a file alongside the Raft logs. It changes when the
 * node bootstraps or discovers its cluster.
 *
 * @param changeBytesMax the largest change that this node must be able to read, regardless of the
 *     current settings
 * @param cluster empty until the node has bootstrapped or discovered one
 * @param begins whether this node is bootstrapping the cluster and may not have created all of its
 *     groups yet. Once this is false, a missing group means that the node has left that group
 */
public record DiskIdentity(
    RaftMember self, int changeBytesMax, Optional<Cluster> cluster, boolean begins) {
  private static final String FILE = "identity.json";

  /**
   * A cluster's bootstrap configuration.
   *
   * @param id unique, even among clusters with the same name
   * @param parts the number of Raft groups, which never changes
   * @param founders the initial members, in the order of {@link Placement#ring}
   * @param restoredMillis the {@link RestoreMark} of the bootstrapping node, which all nodes need
   */
  public record Cluster(String id, int parts, List<RaftMember> founders, long restoredMillis) {
    /**
     * Creates a cluster that is bootstrapped by a single member. This happens at most once per disk
     * ID.
     */
    static Cluster begin(String name, RaftMember first, List<RaftMember> founders, int nodes) {
      return new Cluster(name + "/" + first.disk(), Placement.groups(nodes), founders, 0);
    }

    public Cluster restoredAt(long millis) {
      return new Cluster(id, parts, founders, millis);
    }

    public UUID group(int number) {
      return UUID.nameUUIDFromBytes((id + "/" + number).getBytes(UTF_8));
    }

    /** The directories of all groups, in group order. */
    public List<Path> directories(Path directory) {
      return IntStream.range(0, parts)
          .mapToObj(number -> directory.resolve(group(number).toString()))
          .toList();
    }

    public List<RaftMember> founders(int number) {
      List<Endpoint> nodes =
          Placement.founders(number, founders.stream().map(RaftMember::node).toList());
      return founders.stream().filter(founder -> nodes.contains(founder.node())).toList();
    }
  }

  public static DiskIdentity read(Path directory) throws IOException {
    byte[] content = Files.readAllBytes(directory.resolve(FILE));
    return Json.read(ByteBuffer.wrap(content), DiskIdentity.class);
  }

  public void write(Path directory) throws IOException {
    PrivateDirectory.replace(directory.resolve(FILE), Json.write(this));
    PrivateDirectory.sync(directory);
  }

  /** Returns a copy that belongs to the given cluster. */
  public DiskIdentity in(Cluster found) {
    return new DiskIdentity(
        self, changeBytesMax, Optional.of(found), found.founders().contains(self));
  }

  /**
   * The status to report to other nodes. It includes the cluster only if this node is bootstrapping
   * it or holds some of its data.
   */
  public NodeStatus status(
      String name,
      String zone,
      Optional<DiskStatus> disk,
      List<GroupStatus> parts,
      Set<Integer> quarantined) {
    boolean hasData =
        !quarantined.isEmpty() || parts.stream().anyMatch(part -> !part.members().isEmpty());
    return new NodeStatus(
        name,
        self,
        zone,
        changeBytesMax,
        disk,
        cluster.filter(found -> begins || hasData),
        parts,
        quarantined,
        Map.of(),
        0,
        Set.of(),
        "");
  }

  /**
   * Creates a new identity without a cluster, for a node that discovered a cluster but stores none
   * of its data. If the node was an initial member, its data may have been lost.
   */
  public DiskIdentity alone(RandomGenerator random) {
    return new DiskIdentity(
        RaftMember.create(self.node(), random), changeBytesMax, Optional.empty(), false);
  }

  /** Returns a copy that records that all initial groups have been created on disk. */
  public DiskIdentity begun() {
    return new DiskIdentity(self, changeBytesMax, cluster, false);
  }

  public DiskIdentity taking(int bytesMax) {
    return new DiskIdentity(self, Math.max(changeBytesMax, bytesMax), cluster, begins);
  }
}
