import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.DirectoryStream;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.jar.Manifest;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;
import org.objectweb.asm.ClassReader;
import org.objectweb.asm.ClassVisitor;
import org.objectweb.asm.ClassWriter;
import org.objectweb.asm.Opcodes;

/**
 * Changes the jars in a directory whose classes the JVM would leave out of its startup caches. A
 * jar that needs no change is not written, so that the caches stay valid.
 */
public final class CacheableJars {
  private CacheableJars() {}

  public static void main(String[] arguments) throws IOException {
    Path directory = Path.of(arguments[0]);
    for (Path jar : list(directory, "*.jar")) {
      removeSignature(jar);
    }
    for (Path jar : list(directory, "picocli-*.jar")) {
      addStackMaps(jar);
    }
  }

  /** Also removes the digests, because Akka reads every manifest on the class path at startup. */
  private static void removeSignature(Path jar) throws IOException {
    try (FileSystem zip = FileSystems.newFileSystem(jar)) {
      Path metadata = zip.getPath("META-INF");
      List<Path> signatures =
          Files.isDirectory(metadata) ? list(metadata, "*.{SF,RSA,DSA,EC}") : List.of();
      if (signatures.isEmpty()) {
        return;
      }
      for (Path signature : signatures) {
        Files.delete(signature);
      }
      Path file = metadata.resolve("MANIFEST.MF");
      Manifest manifest;
      try (InputStream in = Files.newInputStream(file)) {
        manifest = new Manifest(in);
      }
      manifest.getEntries().clear();
      try (OutputStream out = Files.newOutputStream(file)) {
        manifest.write(out);
      }
    }
  }

  /** Converts class files of Java 5 to those of Java 8. The instructions stay the same. */
  private static void addStackMaps(Path jar) throws IOException {
    try (URLClassLoader loader = new URLClassLoader(new URL[] {jar.toUri().toURL()});
        FileSystem zip = FileSystems.newFileSystem(jar);
        Stream<Path> files = Files.walk(zip.getPath("/"))) {
      for (Path file : files.filter(each -> each.toString().endsWith(".class")).toList()) {
        ClassReader reader = new ClassReader(Files.readAllBytes(file));
        if (reader.readUnsignedShort(6) < Opcodes.V1_6) { // the major version
          Files.write(file, withStackMaps(reader, loader));
        }
      }
    }
  }

  private static byte[] withStackMaps(ClassReader reader, ClassLoader loader) {
    ClassWriter writer =
        new ClassWriter(ClassWriter.COMPUTE_FRAMES) {
          @Override
          protected ClassLoader getClassLoader() {
            return loader;
          }
        };
    reader.accept(
        new ClassVisitor(Opcodes.ASM9, writer) {
          @Override
          public void visit(
              int old, int access, String name, String type, String parent, String[] interfaces) {
            super.visit(Opcodes.V1_8, access, name, type, parent, interfaces);
          }
        },
        0);
    return writer.toByteArray();
  }

  private static List<Path> list(Path directory, String glob) throws IOException {
    try (DirectoryStream<Path> files = Files.newDirectoryStream(directory, glob)) {
      return StreamSupport.stream(files.spliterator(), false).toList();
    }
  }
}
