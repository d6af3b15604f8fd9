package io.herald.multijvm.simulation;

import java.io.File;
import java.io.IOException;
import java.net.URI;
import java.nio.file.FileSystem;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.WatchEvent;
import java.nio.file.WatchKey;
import java.nio.file.WatchService;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;

/** A path on a {@link SimulatedDisk}. The working directory is the root. */
final class DiskPath implements Path {
  final String[] names;
  private final DiskFileSystem files;
  private final boolean isAbsolute;
  private String text; // null until it is needed

  private DiskPath(DiskFileSystem files, boolean isAbsolute, String... names) {
    this.files = files;
    this.isAbsolute = isAbsolute;
    this.names = names;
  }

  static DiskPath parse(DiskFileSystem files, String text) {
    if (!text.isEmpty() && text.indexOf('/') < 0) {
      return new DiskPath(files, false, text);
    }
    String[] names =
        Arrays.stream(text.split("/", -1)).filter(name -> !name.isEmpty()).toArray(String[]::new);
    return new DiskPath(files, text.startsWith("/"), names);
  }

  private DiskPath own(Path other) {
    return other instanceof DiskPath path ? path : parse(files, other.toString());
  }

  @Override
  public FileSystem getFileSystem() {
    return files;
  }

  @Override
  public boolean isAbsolute() {
    return isAbsolute;
  }

  @Override
  public Path getRoot() {
    return isAbsolute ? new DiskPath(files, true) : null;
  }

  @Override
  public Path getFileName() {
    return names.length == 0 ? null : getName(names.length - 1);
  }

  @Override
  public Path getParent() {
    return names.length > (isAbsolute ? 0 : 1)
        ? new DiskPath(files, isAbsolute, Arrays.copyOf(names, names.length - 1))
        : null;
  }

  @Override
  public int getNameCount() {
    return names.length;
  }

  @Override
  public Path getName(int index) {
    return new DiskPath(files, false, names[index]);
  }

  @Override
  public Path subpath(int from, int to) {
    return new DiskPath(files, false, Arrays.copyOfRange(names, from, to));
  }

  @Override
  public boolean startsWith(Path other) {
    DiskPath start = own(other);
    return start.isAbsolute == isAbsolute && hasAt(0, start.names);
  }

  @Override
  public boolean endsWith(Path other) {
    DiskPath end = own(other);
    return end.isAbsolute ? equals(end) : hasAt(names.length - end.names.length, end.names);
  }

  private boolean hasAt(int from, String[] part) {
    return part.length <= names.length
        && Arrays.equals(names, from, from + part.length, part, 0, part.length);
  }

  @Override
  public Path normalize() {
    List<String> kept = new ArrayList<>();
    for (String name : names) {
      if (name.equals("..") && !kept.isEmpty() && !kept.get(kept.size() - 1).equals("..")) {
        kept.remove(kept.size() - 1);
      } else if (!name.equals(".")) {
        kept.add(name);
      }
    }
    return new DiskPath(files, isAbsolute, kept.toArray(String[]::new));
  }

  @Override
  public Path resolve(Path other) {
    DiskPath end = own(other);
    if (end.isAbsolute) {
      return end;
    }
    String[] all = Arrays.copyOf(names, names.length + end.names.length);
    System.arraycopy(end.names, 0, all, names.length, end.names.length);
    return new DiskPath(files, isAbsolute, all);
  }

  @Override
  public Path relativize(Path other) {
    String[] target = own(other).names;
    int mismatch = Arrays.mismatch(names, target);
    int common = mismatch < 0 ? names.length : mismatch;
    List<String> steps = new ArrayList<>(Collections.nCopies(names.length - common, ".."));
    steps.addAll(Arrays.asList(target).subList(common, target.length));
    return new DiskPath(files, false, steps.toArray(String[]::new));
  }

  @Override
  public Path toAbsolutePath() {
    return new DiskPath(files, true, names);
  }

  @Override
  public Path toRealPath(LinkOption... options) throws IOException {
    Path real = toAbsolutePath().normalize();
    files.provider().checkAccess(real);
    return real;
  }

  /** A file that only reports the disk's space. Its invalid name makes all other calls fail. */
  @Override
  public File toFile() {
    return new SpaceOnly(this);
  }

  private static final class SpaceOnly extends File {
    private static final long serialVersionUID = 1L;

    private final transient SimulatedDisk disk;

    SpaceOnly(DiskPath path) {
      super("\0" + path);
      disk = path.files.disk;
    }

    @Override
    public long getUsableSpace() {
      return disk.freeBytes();
    }

    @Override
    public long getTotalSpace() {
      return disk.totalBytes;
    }
  }

  @Override
  public URI toUri() {
    throw new UnsupportedOperationException();
  }

  @Override
  public WatchKey register(
      WatchService watcher, WatchEvent.Kind<?>[] events, WatchEvent.Modifier... modifiers) {
    throw new UnsupportedOperationException();
  }

  @Override
  public int compareTo(Path other) {
    return toString().compareTo(other.toString());
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof DiskPath path
        && path.files == files
        && path.isAbsolute == isAbsolute
        && Arrays.equals(path.names, names);
  }

  @Override
  public int hashCode() {
    return Arrays.hashCode(names);
  }

  @Override
  public String toString() {
    if (text == null) {
      text = (isAbsolute ? "/" : "") + String.join("/", names);
    }
    return text;
  }
}
