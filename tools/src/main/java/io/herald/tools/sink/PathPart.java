package io.herald.tools.sink;

/**
 * Sanitizes untrusted names for use in paths. A topic may be named {@code ..}, and a broker can
 * send any ID; neither may escape the directory.
 */
final class PathPart {
  private PathPart() {}

  /** The name, with characters that allow path traversal percent-encoded. */
  static String of(String name) {
    String flat = name.replace("/", "%2F");
    return flat.equals(".") || flat.equals("..") ? flat.replace(".", "%2E") : flat;
  }
}
