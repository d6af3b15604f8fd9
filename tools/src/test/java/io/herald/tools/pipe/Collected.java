package io.herald.tools.pipe;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.herald.testkit.Await;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/** An output in memory. */
public final class Collected implements Output {
  private final List<Item> items = new ArrayList<>(); // guarded by itself
  private final int batchMax;
  private final CompletableFuture<?> opened;

  /** Accepts everything immediately. */
  public Collected() {
    this(1_000, CompletableFuture.completedFuture(null));
  }

  /** Accepts {@code batchMax} items at a time; none is durable until {@code opened} completes. */
  public Collected(int batchMax, CompletableFuture<?> opened) {
    this.batchMax = batchMax;
    this.opened = opened;
  }

  @Override
  public CompletionStage<List<Failure>> write(List<Item> written) {
    return opened.thenApply(
        open -> {
          synchronized (items) {
            items.addAll(written);
          }
          return List.of();
        });
  }

  @Override
  public int batchMax() {
    return batchMax;
  }

  /** The items received so far. */
  public List<Item> items() {
    synchronized (items) {
      return List.copyOf(items);
    }
  }

  /** Their bodies. */
  public List<String> texts() {
    return items().stream().map(item -> new String(item.body(), UTF_8)).toList();
  }

  /** Waits for {@code count} items. */
  public List<Item> await(int count) {
    return Await.until(count + " items", this::items, all -> all.size() >= count);
  }

  @Override
  public String toString() {
    return "a list";
  }
}
