package io.herald.persistence.journal;

import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;

public final class FileErrors {
  private FileErrors() {}

  /** Describes an error for an operator. The exception's message is often just the file name. */
  public static String describe(Throwable trouble) {
    if (trouble instanceof AccessDeniedException denied) {
      return denied.getFile() + ": permission denied for user " + user();
    }
    if (trouble instanceof FileAlreadyExistsException file && file.getReason() == null) {
      return file.getFile() + " is not a directory"; // thrown by createDirectories
    }
    if (trouble instanceof NoSuchFileException missing && missing.getReason() == null) {
      return missing.getFile() + " does not exist";
    }
    return trouble instanceof IOException && trouble.getMessage() != null
        ? trouble.getMessage()
        : trouble.toString();
  }

  /** The user name, or the numeric user ID if there is no name, as is common in containers. */
  private static String user() {
    String name = System.getProperty("user.name");
    try {
      return name.equals("?") ? Files.getOwner(Path.of("/proc/self")).getName() : name;
    } catch (IOException notLinux) {
      return name;
    }
  }
}
