package io.herald.broker.part;

import io.herald.persistence.partition.KeyBlocks;
import io.herald.persistence.partition.KeyBlocks.Block;
import io.herald.persistence.partition.KeyLog;
import io.herald.persistence.partition.ManifestEvent;
import java.util.List;
import java.util.Optional;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.LongFunction;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Stores a part's keys in blocks, because the manifest must stay small. A block is a log whose last
 * event has the keys. It is fsynced before the manifest lists it, and deleted before the manifest
 * drops it. The part chooses the events that list the blocks, and decides which have expired.
 */
public final class BlockStore {
  private final PartitionHost host;
  private final LongFunction<String> persistenceId;
  private int tasks;
  private boolean isStopped;

  /** {@code persistenceId} names the log of a block with a given number. */
  public BlockStore(PartitionHost host, LongFunction<String> persistenceId) {
    this.host = host;
    this.persistenceId = persistenceId;
  }

  /** Whether a block or the list of blocks is being read or written. */
  public boolean isBusy() {
    return tasks > 0;
  }

  /** Whether the part may start its next change of the blocks. */
  public boolean mayChange() {
    return tasks == 0 && !isStopped && !host.log().isFrozen();
  }

  /** Gives up after the next failure, and lists nothing more. */
  public void stop() {
    isStopped = true;
  }

  /**
   * Reads blocks until {@code next} has no other. It may skip one while that is unreadable.
   *
   * @param found gets no keys if the block is missing or damaged
   */
  public void load(
      Supplier<Optional<Block>> next,
      BiConsumer<Block, KeyLog> found,
      Runnable loaded,
      Consumer<String> unreadable) {
    Optional<Block> block = next.get();
    if (block.isEmpty()) {
      loaded.run();
      return;
    }
    Predicate<String> isNeeded =
        reason -> {
          boolean isNext = next.get().equals(block);
          if (isNext) {
            unreadable.accept(reason);
          }
          return isNext;
        };
    access(
        block.get().number(),
        Optional.empty(),
        isNeeded,
        keys -> {
          keys.ifPresent(all -> found.accept(block.get(), all));
          if (!isStopped) {
            load(next, found, loaded, unreadable);
          }
        });
  }

  public void read(Block block, Consumer<KeyLog> found) {
    access(block.number(), Optional.empty(), reason -> true, keys -> keys.ifPresent(found));
  }

  /** Writes the next block. If its fsync fails, {@code synced} does not run. */
  public void write(KeyBlocks listed, KeyLog keys, Runnable synced) {
    if (!isStopped) {
      access(
          listed.next(),
          Optional.of(keys),
          reason -> true,
          all -> all.ifPresent(any -> synced.run()));
    }
  }

  private void access(
      long number,
      Optional<KeyLog> keys,
      Predicate<String> retries,
      Consumer<Optional<KeyLog>> ended) {
    tasks++;
    host.accessBlock(
        persistenceId.apply(number),
        keys,
        reason -> !isStopped && retries.test(reason),
        result -> {
          tasks--;
          ended.accept(result);
        });
  }

  /** Stores a list of blocks. Each attempt gets new events, because a seal may intervene. */
  public void list(Supplier<List<ManifestEvent>> events, Runnable stored) {
    if (!isStopped) {
      host.log()
          .persist(
              events.get(),
              task(stored),
              () -> {
                tasks--;
                list(events, stored);
              });
    }
  }

  public void delete(List<Block> blocks, Runnable deleted) {
    List<String> logs = blocks.stream().map(each -> persistenceId.apply(each.number())).toList();
    host.log().purge(logs, task(deleted));
  }

  private Runnable task(Runnable next) {
    tasks++;
    return () -> {
      tasks--;
      next.run();
    };
  }

  /** The logs of the listed blocks and of the next one, which may exist too. */
  public List<String> persistenceIds(KeyBlocks listed) {
    return Stream.concat(listed.all().stream().map(Block::number), Stream.of(listed.next()))
        .map(persistenceId::apply)
        .toList();
  }
}
