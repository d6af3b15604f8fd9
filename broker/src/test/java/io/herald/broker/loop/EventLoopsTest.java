package io.herald.broker.loop;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import akka.actor.typed.javadsl.Behaviors;
import io.herald.cluster.runtime.BusyTime;
import io.herald.config.SocketApi;
import io.herald.testkit.Await;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.EventLoop;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.SocketAddress;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class EventLoopsTest {
  private final EventLoops loops = new EventLoops(2, SocketApi.NIO);
  private final CountDownLatch isFree = new CountDownLatch(1);
  private final AtomicInteger counter = new AtomicInteger();

  @AfterEach
  void stop() {
    isFree.countDown();
    loops.shutDown().toCompletableFuture().join();
  }

  /** Simulates a partition that acknowledges a publish and then notifies its channels. */
  private void answerAndCount(EventLoop loop) {
    loop.execute(
        () -> {
          awaitFreedom();
          loop.execute(counter::incrementAndGet);
        });
  }

  private void awaitFreedom() {
    try {
      isFree.await();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  @Test
  void followUpTasksHaveRunWhenTheLoopsHaveCaughtUp() throws Exception {
    answerAndCount(loops.loop(0));
    answerAndCount(loops.loop(1));
    CompletableFuture<Integer> counted =
        loops.caughtUp().toCompletableFuture().thenApply(done -> counter.get());
    isFree.countDown();
    assertThat(counted.get(Await.limitMillis(), TimeUnit.MILLISECONDS)).isEqualTo(2);
  }

  @Test
  void aLoopThatHangsIsNotWaitedFor() throws Exception {
    answerAndCount(loops.loop(1));
    loops.caughtUp().toCompletableFuture().get(Await.limitMillis(), TimeUnit.MILLISECONDS);
    assertThat(counter.get()).isZero();
  }

  @Test
  void aLoopIsBusyWhileItHangsAndIdleOnceItHasNoWork() {
    BusyTime time = loops.busyTimes().get(1);
    answerAndCount(loops.loop(1));
    double started = Await.until("the loop has started", time::seconds, seconds -> seconds > 0);
    Await.until("the blocked task counts", () -> time.seconds() > started + 0.05);
    assertThat(loops.busyTimes().get(0).seconds()).isZero();

    isFree.countDown();
    var last = new AtomicReference<Double>();
    Await.until(
        "the busy time stops growing",
        () -> {
          Double now = time.seconds();
          return counter.get() == 1 && now.equals(last.getAndSet(now));
        });
  }

  /** Fails if Akka no longer submits the same task for each run of an actor. */
  @Test
  void anActorKeepsItsOwner() {
    ActorTestKit kit = ActorTestKit.create(loops.dispatchersConfig());
    try {
      TestProbe<String> owners = kit.createTestProbe();
      ActorRef<String> actor =
          kit.spawn(
              Behaviors.receiveMessage(
                  owner -> {
                    owners.ref().tell(String.valueOf(FairScheduler.actorOwner()));
                    FairScheduler.chargeActorTo(owner);
                    return Behaviors.same();
                  }));
      Duration limit = Duration.ofMillis(Await.limitMillis());
      actor.tell("orders");
      owners.expectMessage(limit, "null");
      actor.tell("orders");
      owners.expectMessage(limit, "orders");
    } finally {
      ActorTestKit.shutdown(kit.system(), Duration.ofMillis(Await.limitMillis()));
    }
  }

  @Test
  void aSecondShutdownAlsoCompletes() throws Exception {
    loops.shutDown().toCompletableFuture().get(Await.limitMillis(), TimeUnit.MILLISECONDS);
    loops.shutDown().toCompletableFuture().get(Await.limitMillis(), TimeUnit.MILLISECONDS);
  }

  /** A node that restarts in the same process needs its ports. */
  @Test
  void nothingListensAfterTheLoopsHaveStopped() throws Exception {
    EventLoops ending = new EventLoops(1, SocketApi.AUTO);
    InetSocketAddress any = new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
    SocketAddress address =
        ending
            .server(any)
            .childHandler(new ChannelInboundHandlerAdapter())
            .bind()
            .sync()
            .channel()
            .localAddress();
    ending.shutDown().toCompletableFuture().get(Await.limitMillis(), TimeUnit.MILLISECONDS);
    try (ServerSocket next = new ServerSocket()) {
      next.bind(address);
      assertThat(next.isBound()).isTrue();
    }
  }
}
