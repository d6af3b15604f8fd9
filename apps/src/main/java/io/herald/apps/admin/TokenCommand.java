package io.herald.apps.admin;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;

import io.herald.apps.text.TextTable;
import io.herald.broker.auth.BearerToken;
import io.herald.broker.auth.CallerFileException;
import io.herald.broker.auth.CallerLine;
import io.herald.broker.auth.CallerList;
import io.herald.common.text.TextFile;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.FileSystemException;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.function.Consumer;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code herald token}: edits the {@code --auth-file} directly, without contacting a node. */
@Command(
    name = "token",
    customSynopsis = {
      "herald token NAME --roles=ROLE[,ROLE...] [--topics=REGEX[,REGEX...]] [--file=FILE]",
      "       herald token list|revoke ..."
    },
    description = {
      "Create, list and revoke the access tokens in a node's --auth-file.",
      "Nodes load a changed file within a few seconds."
    })
public final class TokenCommand implements Callable<Integer> {
  private static final int DONE = 0;
  private static final int FAILED = 1;

  /** The number of digits of a token's hash that serve as its ID. */
  private static final int ID_LENGTH = 8;

  private static final String FILE = "The callers file.";

  private final PrintStream out;
  private final PrintStream err;

  @Spec private CommandSpec spec;

  @Parameters(
      paramLabel = "NAME",
      arity = "0..1", // absent when a subcommand is given
      description = "Name of the caller; appears in the audit log and in statistics.")
  private String name;

  @Option(
      names = "--roles",
      paramLabel = "ROLE[,ROLE...]",
      description =
          "Roles to grant: publish, consume, monitor, read or admin. monitor sees statistics"
              + " but no messages; read includes it, and admin includes all.")
  private String roles;

  @Option(
      names = "--topics",
      arity = "1..*",
      paramLabel = "REGEX",
      description =
          "Topics that the caller may use, as regular expressions that match the whole name,"
              + " separated by commas or spaces. The default is *, which grants all topics and the node itself.")
  private List<String> topics = new ArrayList<>();

  @Option(
      names = "--file",
      paramLabel = "FILE",
      description = "Append the line to this file and print only the token.")
  private Path file;

  public TokenCommand(PrintStream out, PrintStream err) {
    this.out = out;
    this.err = err;
  }

  @Override
  public Integer call() {
    String token = BearerToken.random();
    String line = line(token);
    if (file == null) {
      out.println("token (save it now; it is not stored):");
      out.println("  " + token);
      out.println("line for --auth-file:");
      out.println("  " + line);
      return DONE;
    }
    return onFile(
        file,
        "write",
        () -> {
          edit(file, lines -> lines.add(line), CREATE, READ, WRITE);
          out.println(token);
        });
  }

  private String line(String token) {
    if (name == null || roles == null) {
      throw new ParameterException(spec.commandLine(), "a new token needs a NAME and --roles");
    }
    try {
      return CallerLine.of(name, BearerToken.hashText(token), roles, topics).toString();
    } catch (IllegalArgumentException wrong) {
      throw new ParameterException(spec.commandLine(), wrong.getMessage(), wrong);
    }
  }

  private record Row(String name, String id, String roles, String topics) {
    static Row of(CallerLine line) {
      return new Row(line.name(), idOf(line), line.rolesText(), String.join(" ", line.topics()));
    }
  }

  @Command(name = "list", description = "List the callers with their IDs, roles and topics.")
  int list(
      @Option(names = "--file", required = true, paramLabel = "FILE", description = FILE)
          Path callers) {
    return onFile(
        callers,
        "read",
        () -> {
          List<Row> rows = parse(TextFile.read(callers)).stream().map(Row::of).toList();
          (rows.isEmpty() ? List.of("no callers") : TextTable.of(rows).lines())
              .forEach(out::println);
        });
  }

  @Command(name = "revoke", description = "Remove all credentials of a caller, or a single one.")
  int revoke(
      @Parameters(
              paramLabel = "NAME|ID|TOKEN",
              arity = "0..1",
              description = "A name or an ID from herald token list, or the token itself.")
          String caller,
      @Option(
              names = "--token-file",
              paramLabel = "FILE",
              description =
                  "Read the token to revoke from this file, which keeps it out of the process list.")
          Path leaked,
      @Option(names = "--file", required = true, paramLabel = "FILE", description = FILE)
          Path callers) {
    if ((caller == null) == (leaked == null)) {
      throw new ParameterException(
          spec.subcommands().get("revoke"), "give either NAME, ID or TOKEN, or --token-file");
    }
    String wanted;
    try {
      wanted = leaked == null ? caller : TextFile.read(leaked).strip();
    } catch (IOException failure) {
      return failed("read", leaked, failure);
    }
    return onFile(
        callers,
        "write",
        () -> {
          List<CallerLine> revoked = new ArrayList<>();
          edit(callers, lines -> revoked.addAll(remove(wanted, lines)), READ, WRITE);
          revoked.forEach(line -> out.println("revoked " + line.name() + " (" + idOf(line) + ")"));
        });
  }

  private static List<CallerLine> remove(String caller, List<String> lines) {
    String hash = BearerToken.hashText(caller);
    List<CallerLine> matching =
        parse(join(lines)).stream()
            .filter(
                line ->
                    line.name().equals(caller)
                        || idOf(line).equals(caller)
                        || line.credential().equalsIgnoreCase(hash))
            .toList();
    if (matching.isEmpty()) {
      throw new IllegalArgumentException(
          "has no caller with this name, ID or token; see herald token list");
    }
    lines.removeIf(line -> !CallerLine.isBlank(line) && matching.contains(CallerLine.parse(line)));
    return matching;
  }

  /** The start of a token's hash, or the subject of a certificate. */
  private static String idOf(CallerLine line) {
    String credential = line.credential();
    int from = BearerToken.HASH_PREFIX.length();
    return credential.startsWith(BearerToken.HASH_PREFIX)
        ? credential.substring(from, from + ID_LENGTH)
        : credential;
  }

  private static List<CallerLine> parse(String text) {
    try {
      return CallerList.parse(text).lines();
    } catch (CallerFileException invalid) {
      throw new IllegalArgumentException(invalid.getMessage(), invalid);
    }
  }

  /**
   * Edits a file in place, and restores it if that fails, as on a full disk. A replacement file
   * would have a different owner and mode, and a container that has mounted the file would keep
   * seeing the old contents. Nodes never load a file while it is changing.
   */
  private static void edit(Path file, Consumer<List<String>> change, OpenOption... options)
      throws IOException {
    try (FileChannel channel = FileChannel.open(file, options)) {
      var unused = channel.lock(); // released when the channel closes
      InputStream in = Channels.newInputStream(channel);
      byte[] before = TextFile.bytes(file.toString(), in, TextFile.BYTES_MAX);
      String text = TextFile.decode(file.toString(), before);
      parse(text); // Writing would add the newline whose absence marks a truncated line.
      List<String> lines = new ArrayList<>(text.lines().toList());
      change.accept(lines);
      try {
        overwrite(channel, join(lines).getBytes(UTF_8));
      } catch (IOException failure) {
        overwrite(channel, before);
        throw failure;
      }
    }
  }

  /** Covers the old content with blank lines, so that the file is valid before it is truncated. */
  private static void overwrite(FileChannel channel, byte[] content) throws IOException {
    byte[] padded = Arrays.copyOf(content, (int) Math.max(content.length, channel.size()));
    Arrays.fill(padded, content.length, padded.length, (byte) '\n');
    ByteBuffer rest = ByteBuffer.wrap(padded);
    while (rest.hasRemaining()) {
      channel.write(rest, rest.position());
    }
    channel.truncate(content.length).force(false);
  }

  private static String join(List<String> lines) {
    return lines.isEmpty() ? "" : String.join("\n", lines) + "\n";
  }

  private interface FileAction {
    void run() throws IOException;
  }

  private int onFile(Path path, String verb, FileAction action) {
    try {
      action.run();
      return DONE;
    } catch (IOException failure) {
      return failed(verb, path, failure);
    } catch (IllegalArgumentException wrong) {
      err.println("herald: " + path + " " + wrong.getMessage());
      return FAILED;
    }
  }

  private int failed(String verb, Path path, IOException failure) {
    String cause =
        failure instanceof FileSystemException
            ? failure.getClass().getSimpleName() // its message may be only the path
            : failure.getMessage();
    err.printf("herald: cannot %s %s (%s)%n", verb, path, cause);
    return FAILED;
  }
}
