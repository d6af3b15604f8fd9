package io.herald.persistence.replicated;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.herald.config.Endpoint;
import io.herald.persistence.journal.PrivateDirectory;
import io.herald.persistence.journal.RestoreMark;
import io.herald.persistence.replicated.StatusExchange.DiskStatus;
import io.herald.persistence.replicated.StatusExchange.GroupStatus;
import io.herald.persistence.replicated.StatusExchange.NodeStatus;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;
import org.apache.ratis.protocol.RaftGroupId;

/**
 * This node's member id and cluster, stored in a file beside Raft's logs. It changes when the node
 * founds or finds its cluster.
 *
 * @param changeBytesMax the largest change that this disk must be able to read, whatever today's
 *     settings say
 * @param cluster empty until the node has founded or found one
 * @param begins whether this disk is founding the cluster, and may not have created all of its
 *     groups yet. Afterwards, a missing group is one that it has left
 */
record Identity(Member self, int changeBytesMax, Optional<Cluster> cluster, boolean begins) {
  private static final String FILE = "identity.json";

  /**
   * A cluster, as it was founded.
   *
   * @param id unlike that of any other cluster, also of one with the same name
   * @param parts the number of Raft groups, which never changes
   * @param founders the members that found it, in the order of {@link Placement#ring}
   * @param restoredMillis the founder's {@link RestoreMark}, which all nodes need to know
   */
  record Cluster(String id, int parts, List<Member> founders, long restoredMillis) {
    /** A cluster that one disk begins. No disk does so twice. */
    static Cluster begin(String name, Member first, List<Member> founders, int nodes) {
      return new Cluster(name + "/" + first.disk(), Placement.groups(nodes), founders, 0);
    }

    Cluster restoredAt(long millis) {
      return new Cluster(id, parts, founders, millis);
    }

    RaftGroupId group(int number) {
      return RaftGroupId.valueOf(UUID.nameUUIDFromBytes((id + "/" + number).getBytes(UTF_8)));
    }

    /** The directories of all groups, in their order. */
    List<Path> directories(Path directory) {
      return IntStream.range(0, parts)
          .mapToObj(number -> directory.resolve(group(number).getUuid().toString()))
          .toList();
    }

    List<Member> founders(int number) {
      List<Endpoint> nodes =
          Placement.founders(number, founders.stream().map(Member::node).toList());
      return founders.stream().filter(founder -> nodes.contains(founder.node())).toList();
    }
  }

  static Identity read(Path directory) throws IOException {
    byte[] content = Files.readAllBytes(directory.resolve(FILE));
    return Json.read(ByteBuffer.wrap(content), Identity.class);
  }

  void write(Path directory) throws IOException {
    PrivateDirectory.replace(directory.resolve(FILE), Json.write(this));
    PrivateDirectory.sync(directory);
  }

  /** The same disk in a cluster. */
  Identity in(Cluster found) {
    return new Identity(self, changeBytesMax, Optional.of(found), found.founders().contains(self));
  }

  /**
   * The status for other nodes; it names the cluster only if this disk founds it or has data of it.
   */
  NodeStatus status(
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
        quarantined);
  }

  /**
   * A new member without a cluster, because this disk has nothing of the one that it had found. If
   * it was one of the founders, it may have lost everything.
   */
  Identity alone(RandomGenerator random) {
    return new Identity(
        Member.create(self.node(), random), changeBytesMax, Optional.empty(), false);
  }

  /** The same identity after all groups that it founds have been created on the disk. */
  Identity begun() {
    return new Identity(self, changeBytesMax, cluster, false);
  }

  Identity taking(int bytesMax) {
    return new Identity(self, Math.max(changeBytesMax, bytesMax), cluster, begins);
  }
}
