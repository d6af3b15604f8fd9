package io.herald.cluster.membership;

import io.herald.cluster.membership.ClusterView.NodeProfile;
import io.herald.cluster.node.NodeId;
import io.herald.common.file.DurableFile;
import io.herald.common.file.FileStatus;
import io.herald.common.format.FileFormat;
import io.herald.config.Endpoint;
import io.herald.config.NodeSettings;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Writes the addresses of the other nodes to {@code DIR/cluster-members}, one per line, so that
 * this node finds them after a restart. Otherwise, a node that has no seed nodes configured would
 * restart as a separate cluster, even if it is the seed of all the others.
 *
 * <p>Each address is followed by the node's profile as JSON, so that a missing node can be reported
 * by name.
 */
final class KnownMembers {
  private static final Logger LOG = LoggerFactory.getLogger(KnownMembers.class);
  private static final String FILE = NodeSettings.MEMBERS_FILE;

  private KnownMembers() {}

  /**
   * The other members when this node last ran; empty if the file is missing or malformed. An I/O
   * error is thrown, because ignoring it would make the node forget its cluster.
   */
  static Map<Endpoint, NodeProfile> read(Path directory) {
    try {
      Map<Endpoint, NodeProfile> members = new LinkedHashMap<>();
      for (String line : FileFormat.readString(directory.resolve(FILE)).lines().toList()) {
        String[] words = line.split(" ", 2);
        members.put(
            Endpoint.parse(words[0]), NodeProfile.fromJson(words.length < 2 ? "" : words[1]));
      }
      return members;
    } catch (NoSuchFileException | CharacterCodingException | IllegalArgumentException unknown) {
      return Map.of();
    } catch (IOException failure) {
      throw new UncheckedIOException("cannot read " + directory.resolve(FILE), failure);
    }
  }

  static void write(Path directory, Map<Endpoint, NodeProfile> others) {
    List<String> lines = new ArrayList<>();
    others.forEach((node, profile) -> lines.add(node + " " + profile.toJson()));
    Collections.sort(lines);
    write(directory.resolve(FILE), lines);
  }

  /** Records this node's address in its data directory. Returns the old address if it differs. */
  static Optional<String> moved(Path directory, NodeId self) {
    Path file = directory.resolve(NodeSettings.ADDRESS_FILE);
    try {
      String[] before =
          (FileStatus.exists(file) ? FileFormat.readString(file).strip() : "").split("#", 2);
      Files.writeString(file, self + "\n");
      return before[0].isEmpty() || before[0].equals(self.address())
          ? Optional.empty()
          : Optional.of(before[0]);
    } catch (IOException unknown) {
      return Optional.empty(); // the other nodes will drop the old address eventually
    }
  }

  private static void write(Path file, List<String> others) {
    try {
      String lines = others.stream().map(line -> line + "\n").collect(Collectors.joining());
      DurableFile.replace(file, lines.getBytes(StandardCharsets.UTF_8));
    } catch (IOException failure) {
      LOG.warn(
          "Cannot write {}, so this node may not find its cluster after a restart"
              + " unless it has --cluster-seed: {}",
          file,
          failure.toString());
    }
  }
}
