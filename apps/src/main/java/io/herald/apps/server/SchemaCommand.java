package io.herald.apps.server;

import io.herald.apps.admin.CommandGroup;
import io.herald.config.LoadedSettings;
import io.herald.config.SettingsLoader;
import io.herald.node.store.CassandraNodeStore;
import io.herald.persistence.cassandra.CassandraConnection;
import io.herald.persistence.cassandra.CassandraContact;
import io.herald.persistence.cassandra.CassandraException;
import io.herald.persistence.cassandra.CassandraSchema;
import java.io.PrintStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

@Command(name = "schema", description = "Create or print the tables of the Cassandra store.")
public final class SchemaCommand extends CommandGroup {
  private static final int MOST_REPLICAS = 99;

  private static CassandraContact contact(List<String> flags) {
    LoadedSettings loaded = SettingsLoader.load(flags, System.getenv());
    LogFormat.apply(loaded.settings().node());
    return CassandraNodeStore.contact(loaded.settings().cassandra());
  }

  private static void checkReplicas(CommandSpec spec, int replicas, int least) {
    if (replicas < least || replicas > MOST_REPLICAS) {
      throw new ParameterException(
          spec.commandLine(),
          "--replication-factor=%d: must be a whole number from %d to %d"
              .formatted(replicas, least, MOST_REPLICAS));
    }
  }

  @Command(
      name = "apply",
      description = "Create the keyspace and any missing tables. Safe to run again.")
  public static final class Apply implements Callable<Integer> {
    private static final int APPLIED = 0;
    private static final int FAILED = 1;

    private final PrintStream out;
    private final PrintStream err;

    @Spec private CommandSpec spec;

    @Option(
        names = "--replication-factor",
        defaultValue = "0",
        paramLabel = "N",
        description =
            "Replication factor for a new keyspace; 0 means 3, or 1 if the data center"
                + " has fewer than 3 nodes [${DEFAULT-VALUE}].")
    private int replicationFactor;

    @Parameters(hidden = true, arity = "0..*")
    private List<String> flags = new ArrayList<>();

    public Apply(PrintStream out, PrintStream err) {
      this.out = out;
      this.err = err;
    }

    @Override
    public Integer call() {
      checkReplicas(spec, replicationFactor, 0);
      CassandraContact contact = contact(flags);
      try (CassandraConnection connection = CassandraConnection.open(contact, Duration.ZERO)) {
        new CassandraSchema(connection).apply(replicationFactor).forEach(out::println);
        return APPLIED;
      } catch (CassandraException failure) {
        err.println("herald: " + failure.getMessage());
        return FAILED;
      }
    }
  }

  @Command(name = "show", description = "Print the schema as CQL statements for cqlsh.")
  public static final class Show implements Runnable {
    private final PrintStream out;

    @Spec private CommandSpec spec;

    @Option(
        names = "--replication-factor",
        defaultValue = "3",
        paramLabel = "N",
        description = "Replication factor [${DEFAULT-VALUE}].")
    private int replicationFactor;

    @Parameters(hidden = true, arity = "0..*")
    private List<String> flags = new ArrayList<>();

    public Show(PrintStream out) {
      this.out = out;
    }

    @Override
    public void run() {
      checkReplicas(spec, replicationFactor, 1);
      out.print(CassandraSchema.text(contact(flags), replicationFactor));
    }
  }
}
