package io.herald.multijvm.simulation;

import akka.actor.AbstractScheduler;
import akka.actor.ActorPath;
import akka.actor.ActorPaths;
import akka.actor.ActorRef;
import akka.actor.ActorSystem;
import akka.actor.Address;
import akka.actor.BootstrapSetup;
import akka.actor.Cancellable;
import akka.actor.DynamicAccess;
import akka.actor.EmptyLocalActorRef;
import akka.actor.LocalActorRefProvider;
import akka.dispatch.DispatcherPrerequisites;
import akka.dispatch.ExecutorServiceConfigurator;
import akka.dispatch.ExecutorServiceFactory;
import akka.dispatch.sysmsg.SystemMessage;
import akka.event.EventStream;
import akka.event.LoggingAdapter;
import akka.serialization.SerializerWithStringManifest;
import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.herald.common.format.DataFormat;
import io.herald.multijvm.simulation.Simulation.Host;
import io.herald.persistence.RecordSerializer;
import io.herald.persistence.journal.CompressedPayload;
import io.herald.persistence.journal.GatheringSerializer;
import io.herald.persistence.partition.SegmentState.MessagesAppended;
import java.io.IOException;
import java.io.NotSerializableException;
import java.net.URL;
import java.nio.ByteBuffer;
import java.util.Collections;
import java.util.Enumeration;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.Future;
import java.util.concurrent.ThreadFactory;
import scala.concurrent.ExecutionContext;
import scala.concurrent.duration.FiniteDuration;

/** The classes that Akka instantiates from its configuration to run on a simulated host. */
public final class SimulatedAkka {
  private static final Config BASE = base();

  /** Akka reads the manifests of all jars at each start, which would take most of the time. */
  private static final ClassLoader WITHOUT_MANIFESTS =
      new ClassLoader(SimulatedAkka.class.getClassLoader()) {
        @Override
        public Enumeration<URL> getResources(String name) throws IOException {
          return name.endsWith(".MF") ? Collections.emptyEnumeration() : super.getResources(name);
        }
      };

  private SimulatedAkka() {}

  private static Config base() {
    Config node =
        ConfigFactory.parseResources("herald-node.conf")
            .withFallback(ConfigFactory.defaultReferenceUnresolved())
            .resolve();
    Map<String, Object> own = new HashMap<>();
    own.put("akka.scheduler.implementation", Timers.class.getName());
    own.put("akka.actor.provider", Provider.class.getName());
    own.put("akka.actor.serializers.herald-records", ObservedRecords.class.getName());
    own.put("akka.actor.serializers.herald-messages", ObservedBatches.class.getName());
    own.put("akka.jvm-shutdown-hooks", false);
    own.put("akka.jvm-exit-on-fatal-error", false);
    own.put("akka.coordinated-shutdown.run-by-actor-system-terminate", false);
    own.put("herald.loop-1.executor", Threads.class.getName());
    node.entrySet().stream()
        .map(Map.Entry::getKey)
        .filter(key -> key.matches(".*dispatcher\\.executor"))
        .forEach(
            key -> {
              own.put(key, Threads.class.getName());
              own.put(key.replaceFirst("executor$", "type"), "Dispatcher");
            });
    return ConfigFactory.parseMap(own).withFallback(node);
  }

  /** The setup of a node's actor system, with some values of its configuration replaced. */
  static BootstrapSetup setup(Config values) {
    return BootstrapSetup.create(values.withFallback(BASE)).withClassloader(WITHOUT_MANIFESTS);
  }

  /** The executor of every dispatcher. */
  public static final class Threads extends ExecutorServiceConfigurator {
    private final Host host = Host.running();

    public Threads(Config config, DispatcherPrerequisites prerequisites) {
      super(config, prerequisites);
    }

    @Override
    public ExecutorServiceFactory createExecutorServiceFactory(String id, ThreadFactory factory) {
      return () -> host.lane(id, id.matches(".*\\.(default-dispatcher|loop-.|scan-.*)") ? 1 : 2);
    }
  }

  /** The scheduler. Like the real one, it fires up to one tick late. */
  @SuppressWarnings("deprecation") // Akka builds its fixed-rate timers on the deprecated method
  public static final class Timers extends AbstractScheduler {
    private static final long TICK_NANOS = 10_000_000;

    /** A periodic timer that is later than this has seen a leap, and skips the missed runs. */
    private static final long CATCH_UP_NANOS = 60_000_000_000L;

    private final Host host = Host.running();

    @SuppressWarnings("UnusedVariable") // Akka requires this signature
    public Timers(Config config, LoggingAdapter log, ThreadFactory factory) {}

    @Override
    public Cancellable scheduleOnce(FiniteDuration delay, Runnable task, ExecutionContext on) {
      return new Timer(delay.toNanos(), 0, () -> on.execute(task));
    }

    @Override
    public Cancellable schedule(
        FiniteDuration delay, FiniteDuration interval, Runnable task, ExecutionContext on) {
      return new Timer(delay.toNanos(), interval.toNanos(), () -> on.execute(task));
    }

    @Override
    public double maxFrequency() {
      return 1e9 / TICK_NANOS;
    }

    private final class Timer implements Cancellable {
      private final long interval; // 0 = once
      private final Runnable task;
      private Future<?> next; // null once it has ended
      private boolean isCancelled;

      Timer(long delay, long interval, Runnable task) {
        this.interval = interval;
        this.task = task;
        startAt(host.nanos() + delay);
      }

      private void startAt(long due) {
        long tick = due <= host.nanos() ? due : (due / TICK_NANOS + 1) * TICK_NANOS;
        next =
            host.schedule(
                tick - host.nanos(),
                () -> {
                  next = null;
                  if (interval > 0) {
                    startAt((host.nanos() - due > CATCH_UP_NANOS ? host.nanos() : due) + interval);
                  }
                  task.run();
                });
      }

      @Override
      public boolean cancel() {
        boolean wasWaiting = next != null && next.cancel(false);
        next = null;
        isCancelled |= wasWaiting;
        return wasWaiting;
      }

      @Override
      public boolean isCancelled() {
        return isCancelled;
      }
    }
  }

  /** Takes the place of Artery, whose transport cannot be replaced. Uses internal types of Akka. */
  public static final class Provider extends LocalActorRefProvider {
    private final SimulatedNode node = SimulatedNode.starting();

    public Provider(
        String name, ActorSystem.Settings settings, EventStream events, DynamicAccess classes) {
      super(name, settings, events, classes);
    }

    @Override
    public Address getDefaultAddress() {
      return node.address;
    }

    @Override
    public ActorRef resolveActorRef(String text) {
      ActorPath path = ActorPaths.fromString(text);
      if (path.address().hasLocalScope() || path.address().equals(node.address)) {
        return super.resolveActorRef(
            text.replace(path.address().toString(), rootPath().address().toString()));
      }
      return new EmptyLocalActorRef(this, path, eventStream()) {
        private static final long serialVersionUID = 1L;

        @Override
        public void $bang(Object message, ActorRef sender) {
          node.send(path.address(), text, message);
        }

        @Override
        public void sendSystemMessage(SystemMessage message) {
          throw new AssertionError("Herald must not send " + message + " to another node");
        }
      };
    }
  }

  /** Reports each compressed batch that is read. */
  public static final class ObservedBatches extends GatheringSerializer {
    private final MessagesAppended.Serializer real = new MessagesAppended.Serializer();
    private final SimulatedNode node = SimulatedNode.starting();

    @Override
    public int identifier() {
      return real.identifier();
    }

    @Override
    public String manifest(Object event) {
      return real.manifest(event);
    }

    @Override
    public ByteBuffer[] toBuffers(Object event) {
      return real.toBuffers(event);
    }

    @Override
    public byte[] toBinary(Object event) {
      return real.toBinary(event);
    }

    @Override
    public Object fromBytes(byte[] array, int offset, int length, String manifest)
        throws NotSerializableException {
      if (manifest.endsWith(CompressedPayload.SUFFIX)) {
        node.world.onCompressedBatch.run();
      }
      return real.fromBytes(array, offset, length, manifest);
    }

    @Override
    public Object fromBinary(byte[] bytes, String manifest) throws NotSerializableException {
      return real.fromBinary(bytes, manifest);
    }
  }

  /** Reports each event and snapshot that is about to be stored. */
  public static final class ObservedRecords extends SerializerWithStringManifest {
    private final RecordSerializer real = new RecordSerializer(() -> DataFormat.NEWEST);
    private final SimulatedNode node = SimulatedNode.starting();

    @Override
    public int identifier() {
      return real.identifier();
    }

    @Override
    public String manifest(Object record) {
      return real.manifest(record);
    }

    @Override
    public byte[] toBinary(Object record) {
      node.world.onStored.accept(record);
      return real.toBinary(node.world.beforeStoring.apply(record));
    }

    @Override
    public Object fromBinary(byte[] bytes, String manifest) throws NotSerializableException {
      return real.fromBinary(bytes, manifest);
    }
  }
}
