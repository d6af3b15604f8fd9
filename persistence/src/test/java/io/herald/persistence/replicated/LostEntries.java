package io.herald.persistence.replicated;

import java.util.Collection;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BiPredicate;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.util.CodeInjectionForTesting;

/** Makes certain AppendEntries requests fail until it is closed, using a Ratis test hook. */
final class LostEntries implements AutoCloseable {
  private static final List<LostEntries> ACTIVE = new CopyOnWriteArrayList<>();

  static {
    CodeInjectionForTesting.put(
        "RaftServerImpl.appendEntries",
        (receiver, leader, arguments) -> {
          var request = (AppendEntriesRequestProto) arguments[1];
          ACTIVE.forEach(each -> each.check(receiver.toString(), request));
          return true;
        });
  }

  private final Collection<String> receivers;
  private final BiPredicate<String, AppendEntriesRequestProto> isLost;
  private final AtomicInteger count = new AtomicInteger();

  /** The receivers are named by {@code RaftMember.disk}, because other tests share the JVM. */
  LostEntries(Collection<String> receivers, BiPredicate<String, AppendEntriesRequestProto> isLost) {
    this.receivers = receivers;
    this.isLost = isLost;
    ACTIVE.add(this);
  }

  private void check(String receiver, AppendEntriesRequestProto request) {
    if (receivers.contains(receiver) && isLost.test(receiver, request)) {
      count.incrementAndGet();
      throw new IllegalStateException("lost by the test");
    }
  }

  boolean hasLostAny() {
    return count.get() > 0;
  }

  @Override
  public void close() {
    ACTIVE.remove(this);
  }
}
