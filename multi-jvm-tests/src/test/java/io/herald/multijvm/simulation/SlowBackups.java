package io.herald.multijvm.simulation;

import io.herald.common.format.DataFormat;
import io.herald.multijvm.simulation.Simulation.Host;
import io.herald.persistence.backup.BackupPart;
import io.herald.persistence.backup.BackupSource;
import io.herald.persistence.backup.Position;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;

/** Tasks take no time, so without pauses hardly anything could happen during a capture. */
final class SlowBackups {
  private SlowBackups() {}

  static BackupSource of(BackupSource source, World world) {
    return new BackupSource() {
      @Override
      public DataFormat format() throws IOException {
        return source.format();
      }

      @Override
      public void checkIsAvailable() {
        source.checkIsAvailable();
      }

      @Override
      public List<BackupPart> parts(List<String> topics) throws IOException {
        List<BackupPart> parts = source.parts(topics);
        return parts.stream().<BackupPart>map(it -> new SlowPart(it, world, parts.size())).toList();
      }

      @Override
      public void hold(long id, boolean isHeld) {
        source.hold(id, isHeld);
      }

      @Override
      public boolean isRetryable(Exception failure) {
        return source.isRetryable(failure);
      }
    };
  }

  private record SlowPart(BackupPart part, World world, int parts) implements BackupPart {
    private void pause(boolean isCertain) {
      SplittableRandom random = world.simulation.random();
      if (world.captureMillis > 0 && (isCertain || random.nextInt(4) == 0)) {
        long limit = TimeUnit.MILLISECONDS.toNanos(world.captureMillis) / parts;
        Host.running().pause(random.nextLong(limit));
      }
    }

    @Override
    public Captured run(Step step) throws IOException {
      Captured captured = part.run(step);
      if (captured.hasLostMessages()) {
        world.onRepeatedCapture.run();
      }
      pause(step == Step.PROGRESS || step == Step.MESSAGES);
      return captured;
    }

    @Override
    public ByteBuffer page() throws IOException {
      pause(false);
      return part.page();
    }

    @Override
    public boolean owns(String id) {
      return part.owns(id);
    }

    @Override
    public void know(List<Position> positions) throws IOException {
      part.know(positions);
    }

    @Override
    public void keepAlive() throws IOException {
      part.keepAlive();
    }

    @Override
    public void close() {
      part.close();
    }
  }
}
