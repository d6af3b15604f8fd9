package io.herald.benchmarks;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Random;

/**
 * Generated log lines that compress about as well as real ones. Each begins with its message
 * number. Formatting a line takes longer than publishing it, so the text comes from a pool, which
 * is too large for a compressor to notice that it repeats. Delivered bodies are compared byte for
 * byte.
 *
 * <pre>
 *   0000000017 2025-03-04T09:00:00.012Z web-2 nginx: 10.4.1.77 "GET /api/cart/4711 HTTP/1.1" 200 …
 * </pre>
 */
final class LogLines implements Bodies {
  private static final int DIGITS = 10;
  private static final int POOL_LINES = 1 << 16; // about 8 MB
  private static final Instant START = Instant.parse("2025-03-04T09:00:00Z");

  private static final List<String> SERVICES = List.of("cart", "orders", "search", "users");

  /** In a template, {@code @} is a service, {@code #} a digit and {@code $} a hex digit. */
  private static final List<String> TEMPLATES =
      List.of(
          "ERROR [http-exec-##] trace=$$$$$$$$ com.shop.@.Repository - Connection to db-1:5432 refused; retrying"
              + " in 500 ms (attempt # of 10)",
          "WARN [pool-2-thread-##] trace=$$$$$$$$ com.shop.@.Client - Request timed out after 30## ms, falling back"
              + " to the cached response",
          "nginx: 10.4.1.1## \"GET /api/@/#### HTTP/1.1\" 200 ### \"-\" \"Mozilla/5.0 (X11; Linux"
              + " x86_64) Firefox/128.0\"",
          "nginx: upstream timed out (110: Connection timed out) while reading response header"
              + " from upstream @",
          "INFO [http-exec-#] com.shop.@.Handler - Completed request_id=$$$$$$$$ status=503"
              + " duration_ms=##",
          "kubelet: Readiness probe failed for pod shop/@-7d9f8:"
              + " HTTP probe failed with status code 503");

  private final byte[][] pool = new byte[POOL_LINES][];
  private final byte[] scratch = new byte[NumberedMessages.BODY_BYTES];

  /** Generates the same lines every time. An instance is for one thread at a time. */
  LogLines() {
    Random random = new Random(1);
    Instant time = START;
    for (int i = 0; i < pool.length; i++) {
      time = time.plusMillis(random.nextInt(3));
      pool[i] = line(random, time).getBytes(US_ASCII);
    }
  }

  private static String line(Random random, Instant time) {
    StringBuilder line = new StringBuilder(" " + time + " web-" + random.nextInt(24) + " ");
    String template = TEMPLATES.get(random.nextInt(TEMPLATES.size()));
    for (int i = 0; i < template.length(); i++) {
      switch (template.charAt(i)) {
        case '@' -> line.append(SERVICES.get(random.nextInt(SERVICES.size())));
        case '#' -> line.append(random.nextInt(10));
        case '$' -> line.append(Character.forDigit(random.nextInt(16), 16));
        default -> line.append(template.charAt(i));
      }
    }
    return line.toString();
  }

  /** A line without its number. */
  byte[] text(long number) {
    return pool[(int) (number & (POOL_LINES - 1))];
  }

  @Override
  public int length(long number) {
    return DIGITS + text(number).length;
  }

  @Override
  public void write(ByteBuffer out, long number) {
    long rest = number;
    for (int i = DIGITS - 1; i >= 0; i--) {
      scratch[i] = (byte) ('0' + rest % 10);
      rest /= 10;
    }
    out.put(scratch, 0, DIGITS).put(text(number));
  }

  @Override
  public long numberOf(ByteBuffer in, int at, int length) {
    int copied = Math.min(length, scratch.length);
    in.get(at, scratch, 0, copied);
    long number = 0;
    boolean isNumber = true;
    for (int i = 0; i < DIGITS; i++) {
      isNumber &= scratch[i] >= '0' && scratch[i] <= '9';
      number = 10 * number + (scratch[i] - '0');
    }
    byte[] text = text(number);
    if (!isNumber
        || length != length(number)
        || !Arrays.equals(scratch, DIGITS, length, text, 0, text.length)) {
      throw new IllegalStateException(
          "a message differs from the published one: " + new String(scratch, 0, copied, US_ASCII));
    }
    return number;
  }
}
