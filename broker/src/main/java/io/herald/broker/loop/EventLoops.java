package io.herald.broker.loop;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.herald.cluster.runtime.BusyTime;
import io.herald.cluster.runtime.NodeRuntime;
import io.herald.config.BrokerSettings;
import io.herald.config.SocketApi;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.EventLoop;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.group.ChannelGroup;
import io.netty.channel.group.DefaultChannelGroup;
import io.netty.util.concurrent.GlobalEventExecutor;
import java.net.SocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;

/**
 * A node's event loops. Each is the executor of one Akka dispatcher: loop 0 runs {@code
 * akka.actor.default-dispatcher}, and the others run {@code herald.loop-1} and so on. They must
 * start before the ActorSystem and stop after it, because Akka needs their threads.
 */
public class EventLoops {
  private static final AtomicInteger IDS = new AtomicInteger();

  /** A static registry, because Akka creates executors from configuration, which has only names. */
  private static final Map<String, EventLoop> BY_NAME = new ConcurrentHashMap<>();

  private static final Duration CATCH_UP_LIMIT = Duration.ofSeconds(1);

  private final int id = IDS.incrementAndGet();
  private final EventLoopGroup group;
  private final SocketApi api;
  private final Function<SocketAddress, ServerBootstrap> bootstraps;
  private final List<EventLoop> loops = new ArrayList<>();

  /**
   * The listening sockets, which Netty would leave open when the loops stop. The group uses a
   * global executor, so that a repeated shutdown still completes after the loops have stopped.
   */
  private final ChannelGroup servers;

  /**
   * Starts loops that do not busy-poll.
   *
   * @param count the number of loops; 0 = half the cores, at least 1
   * @throws IllegalStateException if the socket API is not available on this machine
   */
  public EventLoops(int count, SocketApi api) {
    this(count, api, false);
  }

  private EventLoops(int count, SocketApi api, boolean busyPolls) {
    this(
        LoopGroup.start(
            api,
            count > 0 ? count : Math.max(1, Runtime.getRuntime().availableProcessors() / 2),
            busyPolls));
  }

  private EventLoops(LoopGroup group) {
    this(group, group.api(), group::server);
    LoopWatchdog.watch(group);
  }

  /** Wraps loops that are already running; {@code bootstraps} creates servers on them. */
  public EventLoops(
      EventLoopGroup group, SocketApi api, Function<SocketAddress, ServerBootstrap> bootstraps) {
    this.group = group;
    this.api = api;
    this.bootstraps = bootstraps;
    group.forEach(executor -> loops.add((EventLoop) executor));
    servers = new DefaultChannelGroup(GlobalEventExecutor.INSTANCE);
  }

  /** Starts a node's loops; throws IllegalStateException if the socket API is not available. */
  public static EventLoops of(BrokerSettings settings) {
    return new EventLoops(settings.loops(), settings.transport(), settings.busyPoll());
  }

  private String name(int index) {
    return id + "/" + index;
  }

  static EventLoop named(String name) {
    EventLoop loop = BY_NAME.get(name);
    if (loop == null) {
      throw new IllegalStateException("no event loop " + name);
    }
    return loop;
  }

  public int count() {
    return loops.size();
  }

  public EventLoop loop(int index) {
    return loops.get(index);
  }

  /** How busy each loop is, by index; empty for loops that were started elsewhere. */
  public List<BusyTime> busyTimes() {
    return group instanceof LoopGroup own ? own.busyTimes() : List.of();
  }

  /**
   * Completes when all loops have run their queued tasks and any follow-up tasks, such as a
   * partition acknowledging a publish and then notifying its channels. Does not wait for stuck
   * loops.
   */
  public CompletionStage<Void> caughtUp() {
    CompletableFuture<Void> ran =
        runQueued().thenCompose(first -> runQueued()); // a follow-up task may be on another loop
    return NodeRuntime.current().completeAfter(CATCH_UP_LIMIT, ran, null);
  }

  private CompletableFuture<Void> runQueued() {
    return CompletableFuture.allOf(
        loops.stream().map(loop -> caughtUp(loop)).toArray(CompletableFuture<?>[]::new));
  }

  private static CompletableFuture<Void> caughtUp(EventLoop loop) {
    return CompletableFuture.completedFuture(loop)
        .thenComposeAsync(on -> FairScheduler.of(on).caughtUp(), loop);
  }

  /** The API that these loops use for sockets; never {@code AUTO}. */
  public SocketApi api() {
    return api;
  }

  /**
   * A server for one address, TCP or Unix, that runs on these loops. The caller adds handlers and
   * options, and starts it with {@code bind()} without arguments.
   */
  public ServerBootstrap server(SocketAddress address) {
    return bootstraps
        .apply(address)
        .handler(
            new ChannelInitializer<Channel>() {
              @Override
              protected void initChannel(Channel server) {
                servers.add(server);
              }
            });
  }

  public int indexOf(EventLoop channelLoop) {
    return loops.indexOf(channelLoop);
  }

  /** The Akka dispatcher that runs on the loop with this index. */
  public static String dispatcher(int index) {
    return index == 0 ? "akka.actor.default-dispatcher" : "herald.loop-" + index;
  }

  /** The configuration that makes the dispatchers of an ActorSystem run on these loops. */
  public Config dispatchersConfig() {
    StringBuilder config = new StringBuilder();
    for (int index = 0; index < loops.size(); index++) {
      BY_NAME.put(name(index), loops.get(index));
      config
          .append(dispatcher(index))
          .append(" { type = Dispatcher, throughput = 64, shutdown-timeout = 1s, executor = \"")
          .append(EventLoopExecutor.class.getName())
          .append("\", herald-loop = \"")
          .append(name(index))
          .append("\", throughput-deadline-time = " + FairScheduler.TURN + "ns }\n");
    }
    return ConfigFactory.parseString(config.toString());
  }

  /**
   * Closes the listening sockets and stops the loops. May be called repeatedly. The ActorSystem
   * must already have terminated.
   */
  public CompletionStage<Void> shutDown() {
    for (int index = 0; index < loops.size(); index++) {
      BY_NAME.remove(name(index));
    }
    CompletableFuture<Void> done = new CompletableFuture<>();
    servers
        .close()
        .addListener(
            closed ->
                group
                    .shutdownGracefully(0, 2, TimeUnit.SECONDS)
                    .addListener(future -> done.complete(null)));
    return done;
  }
}
