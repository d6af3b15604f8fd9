package io.herald.multijvm.model;

import io.herald.multijvm.faults.history.Call;
import io.herald.multijvm.faults.history.Finding;
import io.herald.multijvm.faults.history.Invariant;
import io.herald.multijvm.faults.history.Message;
import io.herald.multijvm.faults.history.TopicHistory;
import io.herald.multijvm.model.Run.Reply;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;

/**
 * Freezes and unfreezes the site, and checks I17: once the site has said that it is frozen, it
 * acknowledges nothing until an operator unfreezes it. A superseded site needs a confirmation for
 * that. Only the simulation uses it, so it needs no locks.
 */
final class Freezes {
  private static final long NEVER = Long.MAX_VALUE;

  private final Run run;
  private final List<Call> endedFreezes = new ArrayList<>();
  private boolean mayBeFrozen;
  private long frozenSince = NEVER;
  private boolean isSuperseded;
  private boolean isOverruled;
  private int runningUnfreezes;

  /** When all nodes knew of the latest unfreeze. Until then, one of them may still say "frozen". */
  private long unfrozenAt;

  Freezes(Run run) {
    this.run = run;
  }

  boolean mayBeFrozen() {
    return mayBeFrozen;
  }

  /** Something other than a step may freeze the site from now on. */
  void expect() {
    mayBeFrozen = true;
  }

  /** Sends one request, which waits a few seconds for the freeze to complete. */
  Reply freeze(Deployment.Node node) throws InterruptedException {
    return freeze(node, "", Map.of());
  }

  /** Like {@link #freeze}, for a follower. It must not undo what an operator has decided. */
  Reply supersede(Deployment.Node node, long promotion) throws InterruptedException {
    boolean mustFail = isOverruled;
    Reply reply =
        freeze(
            node,
            "?superseded=true",
            Map.of("Herald-Promotion", HexFormat.of().toHexDigits(promotion)));
    if (mustFail && (reply.isOk() || reply.json().toString().contains("FREEZE_PENDING"))) {
      run.fail(
          new Finding(
              Invariant.I17_FROZEN, "a follower freezes a site that an operator has unfrozen"));
    }
    return reply;
  }

  private Reply freeze(Deployment.Node node, String query, Map<String, String> headers)
      throws InterruptedException {
    mayBeFrozen = true;
    long begin = run.history.now();
    Reply reply =
        run.request(
            "POST /cluster/freeze" + query,
            () -> node.post("/cluster/freeze" + query, headers, ""));
    if (reply.isOk() && isStillFrozen(begin, run.history.now())) {
      isSuperseded |= !query.isEmpty();
    }
    run.tally.count("/cluster/freeze", reply.isOk());
    return reply;
  }

  /** The follower has ended, and the next one has another destination. */
  void forgetPromotion() {
    isOverruled = false;
  }

  /**
   * Records that the site has said that it is frozen, and returns whether it must still be.
   *
   * @param askedAt when the request began that got this answer
   * @param frozenAt the time from which the answer holds
   */
  boolean isStillFrozen(long askedAt, long frozenAt) {
    if (runningUnfreezes > 0 || unfrozenAt >= askedAt) {
      return false;
    }
    frozenSince = Math.min(frozenSince, frozenAt);
    check();
    return true;
  }

  void unfreeze(Deployment.Node node, boolean isConfirmed) throws InterruptedException {
    if (isSuperseded && !isConfirmed) {
      expectRejection(node);
      return;
    }
    boolean overrules = isSuperseded;
    forgetFreeze();
    long begin = run.history.now();
    runningUnfreezes++;
    Reply reply = run.post(node, "/cluster/unfreeze?confirm=" + isConfirmed, "");
    runningUnfreezes--;
    run.tally.count("/cluster/unfreeze", reply.isOk());
    if (mayHaveUnfrozen(reply) && unfrozenAt != NEVER) {
      boolean isKnownToAll = reply.isOk() && run.deployment.isPunctualSince(begin);
      unfrozenAt = isKnownToAll ? run.history.now() : NEVER;
      isOverruled |= overrules && isKnownToAll && run.deployment.isComplete();
    }
  }

  private void expectRejection(Deployment.Node node) throws InterruptedException {
    long since = frozenSince;
    Reply reply = run.post(node, "/cluster/unfreeze", "");
    if (reply.status() != 0 && mayHaveUnfrozen(reply) && frozenSince == since) {
      throw new Finding(
          Invariant.I17_FROZEN, "a superseded site is unfrozen without a confirmation");
    }
    run.tally.count("unconfirmed unfreeze", true);
  }

  private static boolean mayHaveUnfrozen(Reply reply) {
    return reply.outcome() != Call.Outcome.REJECTED;
  }

  /** Ends any freeze. All nodes must run without faults, and no follower may freeze them again. */
  void reopen() throws Exception {
    if (mayBeFrozen) {
      forgetFreeze();
      unfrozenAt = NEVER;
      for (Deployment.Node node : run.deployment.nodes) {
        run.await(
            () -> "the site cannot be unfrozen",
            () -> run.post(node, "/cluster/unfreeze?confirm=true", "").isOk());
      }
      onOpen();
    }
  }

  /** The nodes have stopped, and a restore is about to replace their state. */
  void onRestore() {
    forgetFreeze();
    onOpen();
  }

  private void onOpen() {
    mayBeFrozen = false;
    unfrozenAt = run.history.now();
  }

  private void forgetFreeze() {
    check();
    if (frozenSince != NEVER) {
      endedFreezes.add(run.history.between(frozenSince + 1, run.history.now() - 1));
    }
    frozenSince = NEVER;
    isSuperseded = false;
  }

  /** Fails if the site was frozen when it did something by itself. */
  void checkOpenAt(long time, String action) {
    if (time > frozenSince || endedFreezes.stream().anyMatch(each -> each.overlaps(time, time))) {
      throw new Finding(Invariant.I17_FROZEN, "the frozen site has " + action);
    }
  }

  private void check() {
    for (TopicHistory topic : run.topics) {
      for (Message message : topic.messages) {
        if (message.publish.isOk() && message.publish.begin > frozenSince) {
          String problem = "the site has been frozen since %d, but has acknowledged %s";
          run.fail(
              new Finding(Invariant.I17_FROZEN, problem.formatted(frozenSince, message.publish)));
          return;
        }
      }
    }
  }
}
