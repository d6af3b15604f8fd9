package io.herald.common.text;

import java.io.Console;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.function.UnaryOperator;

/** Detects terminals and prevents untrusted text from controlling them. */
public final class Terminal {
  private Terminal() {}

  /** Whether both standard input and standard output are a terminal. */
  public static boolean isInteractive() {
    return isTerminal(System.console());
  }

  private static boolean isTerminal(Console console) {
    try { // since Java 22, there may be a console without a terminal
      return console != null && (boolean) Console.class.getMethod("isTerminal").invoke(console);
    } catch (NoSuchMethodException olderJava) {
      return true;
    } catch (ReflectiveOperationException impossible) {
      throw new IllegalStateException(impossible);
    }
  }

  /**
   * Whether standard output is a terminal. On systems other than Linux, standard input must also be
   * one.
   */
  public static boolean isOutput() {
    try {
      return Files.readSymbolicLink(Path.of("/proc/self/fd/1"))
          .toString()
          .matches("/dev/(pts/|tty|console).*");
    } catch (IOException notLinux) {
      return isInteractive();
    }
  }

  /**
   * A stream whose text is {@link Printable#escaped escaped}. Bytes pass unchanged, for backups and
   * for the program's own escape sequences.
   */
  public static PrintStream escaping(PrintStream target) {
    return escaping(target, UnaryOperator.identity());
  }

  /** Like {@link #escaping(PrintStream)}, but first passes each text through {@code filter}. */
  public static PrintStream escaping(PrintStream target, UnaryOperator<String> filter) {
    return new PrintStream(target, true, StandardCharsets.UTF_8) {
      // In a subclass, println, printf and append all call these methods.
      @Override
      public void print(String text) {
        target.print(Printable.escaped(filter.apply(String.valueOf(text))));
      }

      @Override
      public void print(Object value) {
        print(String.valueOf(value));
      }

      @Override
      public void print(char character) {
        print(String.valueOf(character));
      }

      @Override
      public void print(char[] text) {
        print(new String(text));
      }
    };
  }
}
