package io.herald.http.operation;

import io.herald.http.operation.Operation.Port;
import java.lang.reflect.Field;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** All operations. A command refers to a constant instead, and so loads only that feature. */
public final class Operations {
  /** The public constants of these classes. */
  public static final List<Operation> ALL =
      Stream.of(
              PublishOperations.class,
              ConsumeOperations.class,
              TopicOperations.class,
              ScheduleOperations.class,
              ChannelOperations.class,
              MessageOperations.class,
              BackupOperations.class,
              MonitorOperations.class,
              NodeOperations.class,
              LookupOperations.class,
              ClusterOperations.class)
          .flatMap(feature -> Stream.of(feature.getFields()))
          .map(Operations::value)
          .toList();

  private static final Set<String> RELAYED =
      ALL.stream()
          .filter(it -> it.port() == Port.RELAYED)
          .map(it -> it.path)
          .collect(Collectors.toSet());

  private Operations() {}

  private static Operation value(Field constant) {
    try {
      return (Operation) constant.get(null);
    } catch (IllegalAccessException impossible) {
      throw new IllegalStateException(impossible);
    }
  }

  /**
   * The first GET operation with a path, or the first other one. Any method other than GET finds a
   * change, so that its endpoint can reject a wrong method.
   */
  public static Optional<Operation> find(String method, String path) {
    return ALL.stream()
        .filter(it -> it.method.equals("GET") == method.equals("GET"))
        .filter(
            it ->
                it.path.endsWith("}")
                    ? path.startsWith(it.path.split("\\{", 2)[0])
                    : path.equals(it.path))
        .findFirst();
  }

  /** Whether port 4151 passes requests for a path on to the lookup port. */
  public static boolean isRelayed(String path) {
    return RELAYED.contains(path) || path.startsWith("/cluster/");
  }
}
