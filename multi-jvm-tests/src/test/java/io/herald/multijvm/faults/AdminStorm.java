package io.herald.multijvm.faults;

import static io.herald.multijvm.faults.history.Invariant.I11_REMEMBERED;

import io.herald.multijvm.faults.harness.ClusterNode;
import io.herald.testkit.Await;
import io.herald.testkit.Volume;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;

/**
 * Creates, deletes, pauses, publishes to and empties topics and channels as fast as the node
 * responds, and kills the node afterward. The node must then have exactly the latest state.
 */
final class AdminStorm {
  private static final int ACTORS = 3;
  private static final int REQUESTS = Volume.of(60, 150);
  private static final Duration LOADING_LIMIT = Duration.ofSeconds(30);
  private static final Duration LOOKUP_LIMIT = Duration.ofSeconds(10);

  private AdminStorm() {}

  static void strike(Stage stage) throws Exception {
    ClusterNode node = stage.cluster().any(stage.random());
    List<AdminModel> models = new ArrayList<>();
    ExecutorService threads = Executors.newFixedThreadPool(ACTORS);
    try {
      List<Future<?>> actors = new ArrayList<>();
      for (int i = 0; i < ACTORS; i++) {
        Random random = new Random(stage.random().nextLong());
        AdminModel model = new AdminModel("storm" + i + "-", node, random, stage.history());
        models.add(model);
        actors.add(threads.submit(() -> model.act(REQUESTS)));
      }
      for (Future<?> actor : actors) {
        actor.get();
      }
    } finally {
      threads.shutdownNow();
    }
    if (stage.variant(true, false)) {
      stage.during(
          "kill -9 of " + node,
          () -> {
            node.kill9();
            node.start();
          });
      for (AdminModel model : models) { // /stats omits the topics that are still loading
        var unused = Await.isMetWithin(LOADING_LIMIT, () -> model.differencesFromStats().isEmpty());
      }
    }
    for (AdminModel model : models) {
      check(stage, model);
      model.deleteAll();
    }
  }

  private static void check(Stage stage, AdminModel model) throws Exception {
    String wrong = model.differencesFromStats();
    if (!wrong.isEmpty()) {
      stage.history().found(I11_REMEMBERED, "stats: " + wrong);
    }
    if (!Await.isMetWithin(LOOKUP_LIMIT, () -> model.differencesFromLookup().isEmpty())) {
      stage.history().found(I11_REMEMBERED, "lookup: " + model.differencesFromLookup());
    }
  }
}
