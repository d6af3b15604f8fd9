package io.herald.config;

import io.herald.common.format.FileFormat;
import java.io.IOException;
import java.net.DatagramSocket;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * Derives the default of {@code --cluster-address}. Resolves host names, but contacts no node.
 *
 * @param port the default cluster port, plus {@code --port-offset}
 */
record OwnAddress(List<Endpoint> seeds, int port, Path dataPath) {
  /** A seed list of this size usually names all nodes, including this one. */
  static final int BOOTSTRAP_SEEDS = 3;

  private static final Pattern RECORDED = Pattern.compile("@(.+)#");

  /** The seed that refers to this node. Other local seeds are nodes that share its machine. */
  Optional<Endpoint> amongSeeds() {
    List<Endpoint> local = seeds.stream().filter(Endpoint::isHere).toList();
    return local.size() == 1 && seeds.size() >= BOOTSTRAP_SEEDS
        ? only(local)
        : only(local.stream().filter(seed -> seed.port() == port).toList());
  }

  /** The address of a node that is not a seed; empty if it is ambiguous. */
  Optional<Endpoint> besideSeeds() {
    return recorded().or(this::towardSeeds);
  }

  boolean hasRemoteSeed() {
    return seeds.stream().anyMatch(seed -> seed.isExternal() && !seed.isHere());
  }

  /** A node keeps its address after its seeds have changed or disappeared from DNS. */
  private Optional<Endpoint> recorded() {
    try {
      return RECORDED
          .matcher(FileFormat.readString(dataPath.resolve(NodeSettings.ADDRESS_FILE)))
          .results()
          .findFirst()
          .map(found -> Endpoint.parse(found.group(1)))
          .filter(last -> last.port() == port && last.isHere())
          .filter(last -> last.isExternal() == seeds.stream().anyMatch(Endpoint::isExternal));
    } catch (IOException | IllegalArgumentException unknown) {
      return Optional.empty();
    }
  }

  /** Empty while a seed does not resolve, because that seed may turn out to be this node. */
  private Optional<Endpoint> towardSeeds() {
    return seeds.stream().allMatch(Endpoint::isResolvable)
        ? only(seeds.stream().flatMap(seed -> toward(seed).stream()).distinct().toList())
        : Optional.empty();
  }

  /** Connecting a UDP socket selects the source address without sending anything. */
  private Optional<Endpoint> toward(Endpoint seed) {
    try (DatagramSocket socket = new DatagramSocket()) {
      socket.connect(seed.socketAddress());
      return Optional.of(socket.getLocalAddress())
          .filter(source -> !source.isAnyLocalAddress())
          .map(source -> new Endpoint(source.getHostAddress(), port));
    } catch (IOException noRoute) {
      return Optional.empty();
    }
  }

  private static Optional<Endpoint> only(List<Endpoint> candidates) {
    return candidates.size() == 1 ? Optional.of(candidates.get(0)) : Optional.empty();
  }
}
