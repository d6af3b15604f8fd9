import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.LocalDateTime;
import java.util.List;
import java.util.regex.Pattern;
import java.util.zip.CRC32;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;
import java.util.zip.ZipOutputStream;
import org.objectweb.asm.AnnotationVisitor;
import org.objectweb.asm.Attribute;
import org.objectweb.asm.ClassReader;
import org.objectweb.asm.ClassVisitor;
import org.objectweb.asm.ClassWriter;
import org.objectweb.asm.Label;
import org.objectweb.asm.MethodVisitor;
import org.objectweb.asm.Opcodes;

/**
 * Copies jars from one directory to another, stripping what a node on Linux never reads: native
 * libraries for other platforms, local variable names, and Scala compiler metadata. Entries are
 * stored uncompressed, which lets the enclosing archive compress better. The output is
 * reproducible. The third argument is a regular expression for the names of the processor.
 */
public final class SlimJars {
  private static final Pattern NATIVE = Pattern.compile(".*\\.(so|dll|dylib|jnilib|a)");

  private static final String LZ4 = "liblz4-java.so";
  private static final LocalDateTime TIME = LocalDateTime.of(2026, 1, 1, 0, 0);

  private static Pattern ownLibraries;

  private SlimJars() {}

  public static void main(String[] arguments) throws IOException {
    Path to = Files.createDirectories(Path.of(arguments[1]));
    ownLibraries =
        Pattern.compile(
            "(?i).*(linux[/_]|(epoll|io_uring\\d*)_|(jni|java)-)(" + arguments[2] + ")[/.].*");
    Path unpacked = Files.createDirectories(to.resolve("native"));
    try (DirectoryStream<Path> all = Files.newDirectoryStream(Path.of(arguments[0], "native"))) {
      for (Path library : all) {
        String name = library.getFileName().toString();
        if (ownLibraries.matcher(name).matches()) {
          Files.copy(library, unpacked.resolve(name));
        } else if (name.matches(arguments[2])) { // a directory
          Files.copy(
              library.resolve(LZ4), Files.createDirectory(unpacked.resolve(name)).resolve(LZ4));
        }
      }
    }
    try (DirectoryStream<Path> jars = Files.newDirectoryStream(Path.of(arguments[0]), "*.jar")) {
      for (Path jar : jars) {
        copy(jar, to.resolve(jar.getFileName()));
      }
    }
  }

  private static void copy(Path from, Path to) throws IOException {
    try (ZipFile jar = new ZipFile(from.toFile());
        OutputStream file = Files.newOutputStream(to);
        ZipOutputStream slim = new ZipOutputStream(file)) {
      slim.setMethod(ZipOutputStream.STORED);
      jar.stream().filter(SlimJars::isNeeded).forEach(entry -> copy(jar, entry, slim));
    }
  }

  private static boolean isNeeded(ZipEntry entry) {
    String name = entry.getName();
    return !entry.isDirectory()
        && (!NATIVE.matcher(name).matches() || ownLibraries.matcher(name).matches());
  }

  private static void copy(ZipFile jar, ZipEntry entry, ZipOutputStream slim) {
    try {
      byte[] content = jar.getInputStream(entry).readAllBytes();
      if (entry.getName().endsWith(".class")) {
        content = slim(content);
      }
      ZipEntry copy = new ZipEntry(entry.getName());
      copy.setTimeLocal(TIME);
      copy.setSize(content.length);
      CRC32 sum = new CRC32();
      sum.update(content);
      copy.setCrc(sum.getValue());
      slim.putNextEntry(copy);
      slim.write(content);
    } catch (IOException failure) {
      throw new UncheckedIOException(failure);
    }
  }

  private static byte[] slim(byte[] content) {
    ClassWriter writer = new ClassWriter(0);
    new ClassReader(content).accept(new WithoutDebugging(writer), 0);
    return writer.toByteArray();
  }

  /** Keeps line numbers, for stack traces. */
  private static final class WithoutDebugging extends ClassVisitor {
    private static final List<String> OF_SCALA =
        List.of("Lscala/reflect/ScalaSignature;", "Lscala/reflect/ScalaLongSignature;");

    private WithoutDebugging(ClassVisitor next) {
      super(Opcodes.ASM9, next);
    }

    @Override
    public AnnotationVisitor visitAnnotation(String type, boolean visible) {
      return OF_SCALA.contains(type) ? null : super.visitAnnotation(type, visible);
    }

    @Override
    public void visitAttribute(Attribute unknown) {}

    @Override
    public MethodVisitor visitMethod(
        int access, String name, String type, String signature, String[] thrown) {
      MethodVisitor next = super.visitMethod(access, name, type, signature, thrown);
      return new MethodVisitor(Opcodes.ASM9, next) {
        @Override
        public void visitLocalVariable(
            String name, String type, String signature, Label start, Label end, int index) {}
      };
    }
  }
}
