package io.herald.multijvm.simulation;

import static java.nio.file.StandardCopyOption.ATOMIC_MOVE;
import static java.nio.file.StandardCopyOption.REPLACE_EXISTING;
import static java.nio.file.StandardOpenOption.APPEND;
import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.CREATE_NEW;
import static java.nio.file.StandardOpenOption.TRUNCATE_EXISTING;
import static java.nio.file.StandardOpenOption.WRITE;

import io.herald.multijvm.simulation.FileTree.Directory;
import io.herald.multijvm.simulation.FileTree.Entry;
import io.herald.multijvm.simulation.FileTree.File;
import io.herald.multijvm.simulation.FileTree.Node;
import io.herald.multijvm.simulation.SimulatedDisk.Call;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.nio.channels.FileChannel;
import java.nio.channels.SeekableByteChannel;
import java.nio.file.AccessMode;
import java.nio.file.CopyOption;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.DirectoryStream;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileStore;
import java.nio.file.FileSystem;
import java.nio.file.FileSystemException;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.nio.file.PathMatcher;
import java.nio.file.WatchService;
import java.nio.file.attribute.BasicFileAttributeView;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.FileAttributeView;
import java.nio.file.attribute.FileStoreAttributeView;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.GroupPrincipal;
import java.nio.file.attribute.PosixFileAttributes;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.nio.file.attribute.UserPrincipal;
import java.nio.file.attribute.UserPrincipalLookupService;
import java.nio.file.spi.FileSystemProvider;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * The calls of {@link Files} on a {@link SimulatedDisk}, with the errors of Linux. There are no
 * symbolic links, and everything is private to the one user.
 */
final class DiskFileSystem extends FileSystem {
  final SimulatedDisk disk;
  private final Provider provider = new Provider();

  DiskFileSystem(SimulatedDisk disk) {
    this.disk = disk;
  }

  /** The entries from the root down to a path. Only the last need not exist. */
  private List<Entry> entries(Path path) throws IOException {
    List<Entry> entries = new ArrayList<>();
    for (String name : ((DiskPath) path).names) {
      Node parent = entries.isEmpty() ? disk.tree.root : last(entries).node();
      if (parent == null) {
        throw new NoSuchFileException(path.toString());
      } else if (parent instanceof File) {
        throw failure(path, "Not a directory");
      }
      entries.add(new Entry((Directory) parent, name));
    }
    return entries;
  }

  private static Entry last(List<Entry> entries) {
    return entries.get(entries.size() - 1);
  }

  /** The node at a path, or null. */
  private Node find(Path path) throws IOException {
    Node node = disk.tree.root;
    for (String name : ((DiskPath) path).names) {
      if (node instanceof File) {
        throw failure(path, "Not a directory");
      }
      node = node == null ? null : ((Directory) node).cached.get(name);
    }
    return node;
  }

  Node existing(Path path) throws IOException {
    Node node = find(path);
    if (node == null) {
      throw new NoSuchFileException(path.toString());
    }
    return node;
  }

  private Node stat(Path path) throws IOException {
    disk.before(Call.STAT, path);
    return existing(path);
  }

  private Node link(Path path, Node node) throws IOException {
    if (find(path) != null) {
      throw new FileAlreadyExistsException(path.toString());
    }
    disk.tree.changeNames(null, last(entries(path)), node, List.of(), disk.millis());
    return node;
  }

  private Node create(Path path, Node node) throws IOException {
    node.modifiedMillis = disk.millis();
    return link(path, node);
  }

  private static void checkEmpty(Path path, Node node) throws IOException {
    if (node instanceof Directory directory && !directory.cached.isEmpty()) {
      throw new DirectoryNotEmptyException(path.toString());
    }
  }

  private static IOException failure(Path path, String reason) {
    return new FileSystemException(path.toString(), null, reason);
  }

  private final class Provider extends FileSystemProvider {
    @Override
    public FileChannel newFileChannel(
        Path path, Set<? extends OpenOption> options, FileAttribute<?>... attributes)
        throws IOException {
      boolean writes = options.contains(WRITE) || options.contains(APPEND);
      boolean creates = writes && (options.contains(CREATE) || options.contains(CREATE_NEW));
      disk.before(creates ? Call.CREATE : Call.OPEN, path);
      Node node =
          creates && (options.contains(CREATE_NEW) || find(path) == null)
              ? create(path, disk.tree.newFile())
              : existing(path);
      if (writes && node instanceof Directory) {
        throw failure(path, "Is a directory");
      } else if (writes && options.contains(TRUNCATE_EXISTING) && ((File) node).length() > 0) {
        ((File) node).setLength(0);
        node.modifiedMillis = disk.millis();
      }
      return new DiskChannel(disk, path, node, options);
    }

    @Override
    public SeekableByteChannel newByteChannel(
        Path path, Set<? extends OpenOption> options, FileAttribute<?>... attributes)
        throws IOException {
      return newFileChannel(path, options, attributes);
    }

    @Override
    public DirectoryStream<Path> newDirectoryStream(
        Path path, DirectoryStream.Filter<? super Path> filter) throws IOException {
      disk.before(Call.OPEN, path);
      if (!(existing(path) instanceof Directory directory)) {
        throw new NotDirectoryException(path.toString());
      }
      List<Path> entries = new ArrayList<>();
      for (String name : List.copyOf(directory.cached.keySet())) {
        Path entry = path.resolve(name);
        if (filter.accept(entry)) {
          entries.add(entry);
        }
      }
      return new Listing(path, entries.iterator());
    }

    @Override
    public void createDirectory(Path path, FileAttribute<?>... attributes) throws IOException {
      disk.before(Call.CREATE, path);
      var unused = create(path, disk.tree.newDirectory());
    }

    @Override
    public void createLink(Path path, Path target) throws IOException {
      disk.before(Call.CREATE, path);
      if (!(existing(target) instanceof File file)) {
        throw failure(path, "Operation not permitted");
      }
      var unused = link(path, file);
    }

    @Override
    public void delete(Path path) throws IOException {
      if (!deleteIfExists(path)) {
        throw new NoSuchFileException(path.toString());
      }
    }

    @Override
    public boolean deleteIfExists(Path path) throws IOException {
      disk.before(Call.DELETE, path);
      Node node = find(path);
      if (node != null) {
        checkEmpty(path, node);
        disk.tree.changeNames(last(entries(path)), null, node, List.of(), disk.millis());
      }
      return node != null;
    }

    @Override
    public void copy(Path source, Path target, CopyOption... options) throws IOException {
      if (stat(source) instanceof Directory) {
        createDirectory(target);
        return;
      }
      try (InputStream in = Files.newInputStream(source)) {
        Files.copy(in, target, options);
      }
    }

    @Override
    public void move(Path source, Path target, CopyOption... options) throws IOException {
      disk.before(Call.RENAME, source);
      Node node = existing(source);
      List<Entry> down = entries(target);
      Entry from = last(entries(source));
      Entry to = down.remove(down.size() - 1);
      Node replaced = to.node();
      if (node.equals(replaced)) {
        return;
      } else if (target.startsWith(source)) {
        throw failure(source, "Invalid argument");
      } else if (replaced != null) {
        List<CopyOption> given = List.of(options);
        if (!given.contains(ATOMIC_MOVE) && !given.contains(REPLACE_EXISTING)) {
          throw new FileAlreadyExistsException(target.toString());
        } else if ((node instanceof File) != (replaced instanceof File)) {
          throw failure(target, node instanceof File ? "Is a directory" : "Not a directory");
        }
        checkEmpty(target, replaced);
      }
      List<Entry> needs = from.directory().equals(to.directory()) ? List.of() : down;
      disk.tree.changeNames(from, to, node, needs, disk.millis());
    }

    @Override
    public void checkAccess(Path path, AccessMode... modes) throws IOException {
      var unused = stat(path);
    }

    @Override
    public <A extends BasicFileAttributes> A readAttributes(
        Path path, Class<A> type, LinkOption... options) throws IOException {
      Node node = stat(path);
      return type.cast(
          new Attributes(
              node.inode,
              node instanceof Directory,
              node instanceof File file ? file.length() : 0,
              FileTime.fromMillis(node.modifiedMillis)));
    }

    @Override
    public Map<String, Object> readAttributes(Path path, String names, LinkOption... options)
        throws IOException {
      Node node = stat(path);
      return switch (names) {
        case "unix:dev" -> Map.of("dev", 1L);
        case "unix:ino" -> Map.of("ino", node.inode);
        case "unix:ctime" -> Map.of("ctime", FileTime.fromMillis(node.modifiedMillis));
        default -> throw new UnsupportedOperationException(names);
      };
    }

    @Override
    public <V extends FileAttributeView> V getFileAttributeView(
        Path path, Class<V> type, LinkOption... options) {
      return type == BasicFileAttributeView.class ? type.cast(new Times(path)) : null;
    }

    @Override
    public void setAttribute(Path path, String name, Object value, LinkOption... options) {
      throw new UnsupportedOperationException(name);
    }

    @Override
    public FileStore getFileStore(Path path) throws IOException {
      checkAccess(path);
      return new Space();
    }

    @Override
    public boolean isSameFile(Path one, Path other) throws IOException {
      return one.getFileSystem() == other.getFileSystem() && stat(one).equals(stat(other));
    }

    @Override
    public boolean isHidden(Path path) {
      return false;
    }

    @Override
    public String getScheme() {
      return "simulated";
    }

    @Override
    public FileSystem newFileSystem(URI uri, Map<String, ?> environment) {
      throw new UnsupportedOperationException();
    }

    @Override
    public FileSystem getFileSystem(URI uri) {
      throw new UnsupportedOperationException();
    }

    @Override
    public Path getPath(URI uri) {
      throw new UnsupportedOperationException();
    }
  }

  /** A listing that can fail between any two entries. */
  private final class Listing implements DirectoryStream<Path> {
    private final Path directory;
    private final Iterator<Path> entries;

    Listing(Path directory, Iterator<Path> entries) {
      this.directory = directory;
      this.entries = entries;
    }

    @Override
    public Iterator<Path> iterator() {
      return new Iterator<>() {
        @Override
        public boolean hasNext() {
          try {
            disk.before(Call.LIST, directory);
          } catch (IOException failure) {
            throw new DirectoryIteratorException(failure);
          }
          return entries.hasNext();
        }

        @Override
        public Path next() {
          return entries.next();
        }
      };
    }

    @Override
    public void close() {}
  }

  private record Attributes(
      Object fileKey, boolean isDirectory, long size, FileTime lastModifiedTime)
      implements PosixFileAttributes {
    @Override
    public FileTime lastAccessTime() {
      return lastModifiedTime;
    }

    @Override
    public FileTime creationTime() {
      return lastModifiedTime;
    }

    @Override
    public boolean isRegularFile() {
      return !isDirectory;
    }

    @Override
    public boolean isSymbolicLink() {
      return false;
    }

    @Override
    public boolean isOther() {
      return false;
    }

    @Override
    public UserPrincipal owner() {
      return () -> "herald";
    }

    @Override
    public GroupPrincipal group() {
      return () -> "herald";
    }

    @Override
    public Set<PosixFilePermission> permissions() {
      return PosixFilePermissions.fromString("rwx------");
    }
  }

  private final class Times implements BasicFileAttributeView {
    private final Path path;

    Times(Path path) {
      this.path = path;
    }

    @Override
    public String name() {
      return "basic";
    }

    @Override
    public BasicFileAttributes readAttributes() throws IOException {
      return Files.readAttributes(path, BasicFileAttributes.class);
    }

    @Override
    public void setTimes(FileTime modified, FileTime accessed, FileTime created)
        throws IOException {
      disk.before(Call.WRITE, path);
      Node node = existing(path);
      node.modifiedMillis = modified == null ? node.modifiedMillis : modified.toMillis();
    }
  }

  private final class Space extends FileStore {
    @Override
    public String name() {
      return disk.name;
    }

    /** One on which the store uses memory-mapped files. */
    @Override
    public String type() {
      return "ext4";
    }

    @Override
    public boolean isReadOnly() {
      return false;
    }

    @Override
    public long getTotalSpace() {
      return disk.totalBytes;
    }

    @Override
    public long getUsableSpace() {
      return disk.freeBytes();
    }

    @Override
    public long getUnallocatedSpace() {
      return disk.freeBytes();
    }

    @Override
    public boolean supportsFileAttributeView(Class<? extends FileAttributeView> type) {
      return type == BasicFileAttributeView.class;
    }

    @Override
    public boolean supportsFileAttributeView(String view) {
      return supportedFileAttributeViews().contains(view);
    }

    @Override
    public <V extends FileStoreAttributeView> V getFileStoreAttributeView(Class<V> type) {
      return null;
    }

    @Override
    public Object getAttribute(String attribute) {
      throw new UnsupportedOperationException(attribute);
    }
  }

  @Override
  public FileSystemProvider provider() {
    return provider;
  }

  @Override
  public Path getPath(String first, String... more) {
    return DiskPath.parse(this, more.length == 0 ? first : first + "/" + String.join("/", more));
  }

  @Override
  public PathMatcher getPathMatcher(String pattern) {
    return FileSystems.getDefault().getPathMatcher(pattern); // which only reads a path's text
  }

  @Override
  public void close() {}

  @Override
  public boolean isOpen() {
    return true;
  }

  @Override
  public boolean isReadOnly() {
    return false;
  }

  @Override
  public String getSeparator() {
    return "/";
  }

  @Override
  public Iterable<Path> getRootDirectories() {
    return List.of(getPath("/"));
  }

  @Override
  public Iterable<FileStore> getFileStores() {
    return List.of(new Space());
  }

  @Override
  public Set<String> supportedFileAttributeViews() {
    return Set.of("basic");
  }

  @Override
  public UserPrincipalLookupService getUserPrincipalLookupService() {
    throw new UnsupportedOperationException();
  }

  @Override
  public WatchService newWatchService() {
    throw new UnsupportedOperationException();
  }
}
