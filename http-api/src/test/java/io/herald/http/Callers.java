package io.herald.http;

import io.herald.broker.auth.BearerToken;
import io.herald.broker.auth.CallerLine;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** A callers file that a test writes, and the callers' tokens. */
final class Callers {
  private final Path file;
  private final List<String> lines = new ArrayList<>();
  private final Map<String, String> tokensByName = new LinkedHashMap<>();

  Callers(Path directory) {
    file = directory.resolve("auth");
  }

  /** Adds a caller with a new token. */
  Callers token(String name, String roles, String... topics) {
    String token = BearerToken.random();
    tokensByName.put(name, token);
    return line(
        CallerLine.of(name, BearerToken.hashText(token), roles, List.of(topics)).toString());
  }

  Callers line(String line) {
    lines.add(line);
    return this;
  }

  /** Writes all lines atomically. */
  Callers write() {
    try {
      Path half = file.resolveSibling("half-written");
      Files.write(half, lines);
      Files.move(half, file, StandardCopyOption.ATOMIC_MOVE, StandardCopyOption.REPLACE_EXISTING);
      return this;
    } catch (IOException failure) {
      throw new UncheckedIOException(failure);
    }
  }

  Path file() {
    return file;
  }

  /** The flags for a node that uses this file. */
  String[] flags() {
    return new String[] {"--auth=token", "--auth-file=" + file};
  }

  /** The Authorization header for a caller, or an invalid token if the name is unknown. */
  String header(String name) {
    return "Authorization: Bearer " + tokensByName.getOrDefault(name, "herald_unknown");
  }

  Iterable<String> tokens() {
    return tokensByName.values();
  }
}
