package io.herald.apps;

import io.herald.http.access.BearerToken;
import io.herald.http.access.CallerFile;
import io.herald.protocol.file.FileStatus;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code herald token}: creates a token and its line for {@code --http-auth-file}. */
@Command(
    name = "token",
    description = "Create an HTTP access token and its entry for --http-auth-file.")
final class TokenCommand implements Callable<Integer> {
  private static final int WRITTEN = 0;
  private static final int FAILED = 1;

  private final PrintStream out;
  private final PrintStream err;

  @Spec private CommandSpec spec;

  @Parameters(paramLabel = "NAME", description = "Name of the caller; appears in the audit log.")
  private String name;

  @Option(
      names = "--roles",
      required = true,
      paramLabel = "ROLE[,ROLE...]",
      description = "Roles to grant: publish, consume, read or admin; admin includes the others.")
  private String roles;

  @Option(
      names = "--topics",
      arity = "1..*",
      paramLabel = "REGEX",
      description =
          "Topics that the caller may use, as regular expressions that match the"
              + " whole name. By default, all topics and the node itself.")
  private List<String> topics = new ArrayList<>();

  @Option(
      names = "--file",
      paramLabel = "FILE",
      description = "Append the line to this file and print only the token.")
  private Path file;

  TokenCommand(PrintStream out, PrintStream err) {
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
      out.println("line for --http-auth-file:");
      out.println("  " + line);
      return WRITTEN;
    }
    try {
      append(line);
    } catch (IOException failure) {
      err.println("herald: cannot write " + file + " (" + failure.getClass().getSimpleName() + ")");
      return FAILED;
    }
    out.println(token);
    return WRITTEN;
  }

  private String line(String token) {
    try {
      return CallerFile.line(name, BearerToken.hashText(token), roles, topics);
    } catch (IllegalArgumentException wrong) {
      throw new ParameterException(spec.commandLine(), wrong.getMessage(), wrong);
    }
  }

  private void append(String line) throws IOException {
    boolean cut = FileStatus.exists(file) && !endsWithLine(Files.readString(file));
    Files.writeString(
        file,
        (cut ? "\n" : "") + line + "\n",
        StandardOpenOption.CREATE,
        StandardOpenOption.APPEND);
  }

  private static boolean endsWithLine(String text) {
    return text.isEmpty() || text.endsWith("\n");
  }
}
