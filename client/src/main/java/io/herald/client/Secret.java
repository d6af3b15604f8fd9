package io.herald.client;

import io.herald.common.text.TextFile;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Predicate;

/**
 * A token or password. If it comes from a file, a change takes effect within a second, so it can be
 * rotated without a restart. While the file is missing, empty or invalid, the previous value stays
 * in effect. Thread-safe.
 */
public final class Secret {
  /** No secret; its value is the empty string. */
  public static final Secret NONE = of("");

  private final Path file; // null if the value is fixed
  private final Predicate<String> isValid;
  private final Reloaded<String> value;

  /** A secret's file cannot be used. The message names the file, and never its contents. */
  static final class FileException extends IllegalArgumentException {
    private static final long serialVersionUID = 1L;

    FileException(String problem, IOException cause) {
      super(problem, cause);
    }
  }

  private Secret(Path file, String value, Predicate<String> isValid) {
    this.file = file;
    this.isValid = isValid;
    List<Path> files = file == null ? List.of() : List.of(file);
    this.value = new Reloaded<>(value, files, this::reread);
  }

  /** A secret that never changes. */
  public static Secret of(String value) {
    return new Secret(null, value, any -> true);
  }

  /**
   * The contents of a file, without surrounding white space.
   *
   * @throws IllegalArgumentException if the file is unreadable, empty, not text or larger than 1
   *     MiB
   */
  public static Secret inFile(Path file) {
    return new Secret(file, read(file), any -> true);
  }

  /**
   * The text itself or, for {@code @FILE}, the secret {@linkplain #inFile in that file}.
   *
   * @throws IllegalArgumentException if the file is unusable
   */
  public static Secret parse(String text) {
    return text.startsWith("@") ? inFile(Path.of(text.substring(1))) : of(text);
  }

  /**
   * A copy that only takes values that pass a check.
   *
   * @throws IllegalArgumentException with the message {@code problem}, if the current value fails
   */
  public Secret requiring(Predicate<String> check, String problem) {
    String now = value();
    if (!check.test(now)) {
      throw new IllegalArgumentException(problem);
    }
    return new Secret(file, now, isValid.and(check));
  }

  /** Whether there is no secret. */
  public boolean isEmpty() {
    return value().isEmpty();
  }

  /** Whether the value comes from a file, and can therefore change. */
  public boolean isInFile() {
    return file != null;
  }

  /** The current value. */
  public String value() {
    return value.current();
  }

  private String reread() {
    String text = read(file);
    if (!isValid.test(text)) {
      throw new FileException(file + " has an invalid value", null);
    }
    return text;
  }

  private static String read(Path file) {
    String text;
    try {
      text = TextFile.read(file, Reloaded.FILE_BYTES_MAX).strip();
    } catch (IOException unreadable) {
      throw new FileException(unreadable.getMessage(), unreadable);
    }
    if (text.isEmpty()) {
      throw new FileException(file + " is empty", null);
    }
    return text;
  }

  /** Never includes the value. */
  @Override
  public String toString() {
    if (file != null) {
      return "@" + file;
    }
    return isEmpty() ? "" : "...";
  }
}
