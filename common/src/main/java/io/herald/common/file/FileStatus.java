package io.herald.common.file;

import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.AccessMode;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;

/**
 * Tells whether files exist. Only "no such file" means that a file is missing; every other error,
 * such as EIO or EACCES, is thrown. {@link Files#exists} and its relatives return false instead, so
 * the build forbids them.
 */
public final class FileStatus {
  private FileStatus() {}

  /** The attributes of a file, or empty if there is no such file. */
  public static Optional<BasicFileAttributes> of(Path path, LinkOption... options)
      throws IOException {
    try {
      return Optional.of(Files.readAttributes(path, BasicFileAttributes.class, options));
    } catch (NoSuchFileException missing) {
      return Optional.empty();
    }
  }

  public static boolean exists(Path path, LinkOption... options) throws IOException {
    return of(path, options).isPresent();
  }

  /**
   * A value that tells a file from its replacement under the same name, or empty if there is no
   * such file. Where the file system has no inodes, it is the path.
   */
  public static Optional<Object> identity(Path path) throws IOException {
    return of(path)
        .map(file -> file.fileKey() == null ? path.toAbsolutePath().normalize() : file.fileKey());
  }

  public static boolean isDirectory(Path path, LinkOption... options) throws IOException {
    return of(path, options).filter(BasicFileAttributes::isDirectory).isPresent();
  }

  public static boolean isRegularFile(Path path, LinkOption... options) throws IOException {
    return of(path, options).filter(BasicFileAttributes::isRegularFile).isPresent();
  }

  /** Whether this user may read a file that exists. */
  public static boolean isReadable(Path path) throws IOException {
    try {
      path.getFileSystem().provider().checkAccess(path, AccessMode.READ);
      return true;
    } catch (AccessDeniedException denied) {
      return false;
    }
  }

  /**
   * The entries of a directory, sorted by name. Unlike {@link Files#list}, this throws no unchecked
   * exception if the listing fails halfway.
   *
   * @throws NoSuchFileException if the directory does not exist
   */
  public static List<Path> list(Path directory) throws IOException {
    List<Path> entries = new ArrayList<>();
    try (DirectoryStream<Path> stream = Files.newDirectoryStream(directory)) {
      stream.forEach(entries::add);
    } catch (DirectoryIteratorException halfway) {
      throw halfway.getCause();
    }
    Collections.sort(entries);
    return entries;
  }

  /** Like {@link #list}, but a directory that does not exist has no entries. */
  public static List<Path> listIfExists(Path directory) throws IOException {
    try {
      return list(directory);
    } catch (NoSuchFileException missing) {
      return List.of();
    }
  }
}
