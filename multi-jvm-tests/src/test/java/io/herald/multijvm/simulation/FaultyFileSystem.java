package io.herald.multijvm.simulation;

import java.io.File;
import java.io.IOException;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.net.URI;
import java.nio.channels.FileChannel;
import java.nio.channels.SeekableByteChannel;
import java.nio.file.AccessMode;
import java.nio.file.CopyOption;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.FileStore;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.nio.file.PathMatcher;
import java.nio.file.WatchService;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.FileAttributeView;
import java.nio.file.attribute.UserPrincipalLookupService;
import java.nio.file.spi.FileSystemProvider;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * A view of the real file system in which any call can fail. Code that is given one of its paths
 * needs no other seam, because every {@link Files} method asks the path's provider.
 */
public final class FaultyFileSystem extends FileSystem {
  private static final FileSystem REAL = FileSystems.getDefault();

  /** The kinds of call. The last three are made on open files, which the caller intercepts. */
  public enum Call {
    STAT,
    LIST,
    OPEN,
    CREATE,
    RENAME,
    DELETE,
    READ,
    WRITE,
    FSYNC
  }

  /** Runs before each call, and throws to make it fail without any effect. */
  public interface Faults {
    void before(Call call, Path path) throws IOException;
  }

  private final Faults faults;
  private final Provider provider = new Provider();

  public FaultyFileSystem(Faults faults) {
    this.faults = faults;
  }

  /** The same file in this file system. */
  public Path view(Path real) {
    return (Path)
        Proxy.newProxyInstance(
            getClass().getClassLoader(), new Class<?>[] {Path.class}, new View(real));
  }

  /** The same file in the real file system. */
  public static Path real(Path path) {
    return Proxy.isProxyClass(path.getClass())
        ? ((View) Proxy.getInvocationHandler(path)).real
        : path;
  }

  private final class View implements InvocationHandler {
    private final Path real;

    View(Path real) {
      this.real = real;
    }

    @Override
    public Object invoke(Object proxy, Method method, Object[] arguments) throws Throwable {
      if (method.getName().equals("getFileSystem")) {
        return FaultyFileSystem.this;
      } else if (method.getName().equals("toFile")) {
        return new File(real.toString());
      }
      for (int n = 0; arguments != null && n < arguments.length; n++) {
        arguments[n] = arguments[n] instanceof Path path ? real(path) : arguments[n];
      }
      try {
        Object result = method.invoke(real, arguments);
        return result instanceof Path path ? view(path) : result;
      } catch (InvocationTargetException thrown) {
        throw thrown.getCause();
      }
    }
  }

  private Path checked(Call call, Path path) throws IOException {
    faults.before(call, real(path));
    return real(path);
  }

  private final class Provider extends FileSystemProvider {
    private final FileSystemProvider real = REAL.provider();

    @Override
    public FileChannel newFileChannel(
        Path path, Set<? extends OpenOption> options, FileAttribute<?>... attributes)
        throws IOException {
      return real.newFileChannel(checked(Call.OPEN, path), options, attributes);
    }

    @Override
    public SeekableByteChannel newByteChannel(
        Path path, Set<? extends OpenOption> options, FileAttribute<?>... attributes)
        throws IOException {
      return newFileChannel(path, options, attributes);
    }

    @Override
    public DirectoryStream<Path> newDirectoryStream(
        Path directory, DirectoryStream.Filter<? super Path> filter) throws IOException {
      List<Path> entries = new ArrayList<>();
      try (var all = real.newDirectoryStream(checked(Call.OPEN, directory), any -> true)) {
        for (Path entry : all) {
          if (filter.accept(view(entry))) {
            entries.add(view(entry));
          }
        }
      }
      Collections.sort(entries);
      return new Listing(directory, entries.iterator());
    }

    @Override
    public void createDirectory(Path directory, FileAttribute<?>... attributes) throws IOException {
      real.createDirectory(checked(Call.CREATE, directory), attributes);
    }

    @Override
    public void createLink(Path link, Path existing) throws IOException {
      real.createLink(checked(Call.CREATE, link), real(existing));
    }

    @Override
    public void delete(Path path) throws IOException {
      real.delete(checked(Call.DELETE, path));
    }

    @Override
    public void copy(Path source, Path target, CopyOption... options) throws IOException {
      real.copy(checked(Call.OPEN, source), checked(Call.CREATE, target), options);
    }

    @Override
    public void move(Path source, Path target, CopyOption... options) throws IOException {
      real.move(checked(Call.RENAME, source), real(target), options);
    }

    @Override
    public void checkAccess(Path path, AccessMode... modes) throws IOException {
      real.checkAccess(checked(Call.STAT, path), modes);
    }

    @Override
    public <A extends BasicFileAttributes> A readAttributes(
        Path path, Class<A> type, LinkOption... options) throws IOException {
      return real.readAttributes(checked(Call.STAT, path), type, options);
    }

    @Override
    public Map<String, Object> readAttributes(Path path, String names, LinkOption... options)
        throws IOException {
      return real.readAttributes(checked(Call.STAT, path), names, options);
    }

    @Override
    public FileStore getFileStore(Path path) throws IOException {
      return real.getFileStore(checked(Call.STAT, path));
    }

    @Override
    public <V extends FileAttributeView> V getFileAttributeView(
        Path path, Class<V> type, LinkOption... options) {
      return real.getFileAttributeView(real(path), type, options);
    }

    @Override
    public void setAttribute(Path path, String name, Object value, LinkOption... options)
        throws IOException {
      real.setAttribute(checked(Call.WRITE, path), name, value, options);
    }

    @Override
    public boolean isSameFile(Path one, Path other) throws IOException {
      return real.isSameFile(checked(Call.STAT, one), real(other));
    }

    @Override
    public boolean isHidden(Path path) throws IOException {
      return real.isHidden(real(path));
    }

    @Override
    public String getScheme() {
      return "faulty";
    }

    @Override
    public FileSystem newFileSystem(URI uri, Map<String, ?> environment) {
      return FaultyFileSystem.this;
    }

    @Override
    public FileSystem getFileSystem(URI uri) {
      return FaultyFileSystem.this;
    }

    @Override
    public Path getPath(URI uri) {
      return view(real.getPath(uri));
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
            faults.before(Call.LIST, real(directory));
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

  @Override
  public FileSystemProvider provider() {
    return provider;
  }

  @Override
  public Path getPath(String first, String... more) {
    return view(REAL.getPath(first, more));
  }

  @Override
  public PathMatcher getPathMatcher(String pattern) {
    PathMatcher matcher = REAL.getPathMatcher(pattern);
    return path -> matcher.matches(real(path));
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
    return REAL.getSeparator();
  }

  @Override
  public Iterable<Path> getRootDirectories() {
    return List.of(getPath("/"));
  }

  @Override
  public Iterable<FileStore> getFileStores() {
    return REAL.getFileStores();
  }

  @Override
  public Set<String> supportedFileAttributeViews() {
    return REAL.supportedFileAttributeViews();
  }

  @Override
  public UserPrincipalLookupService getUserPrincipalLookupService() {
    return REAL.getUserPrincipalLookupService();
  }

  @Override
  public WatchService newWatchService() throws IOException {
    return REAL.newWatchService();
  }
}
