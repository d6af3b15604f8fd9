package io.herald.tools.sink;

import static io.herald.protocol.command.PublishParameters.KEY_HEADER;
import static io.herald.tools.pipe.PartOptions.require;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.herald.common.http.HttpUrl;
import io.herald.common.http.WebRequest;
import io.herald.common.http.WebResponse;
import io.herald.common.tls.CertificateExpiry;
import io.herald.tools.pipe.Fault;
import io.herald.tools.pipe.Item;
import io.herald.tools.pipe.Output;
import io.herald.tools.sink.HttpTargets.Target;
import java.io.IOException;
import java.net.URLEncoder;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.WeakHashMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Function;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Sends an HTTP request for each message, as nsq_to_http does. */
@Command(name = "http", description = "Send an HTTP request for each message.")
public final class HttpOutput implements Output {
  private static final String BINARY = "application/octet-stream";
  private static final String BODY = "%s";
  private static final int OK = 200;

  /** Servers reject longer URLs, and some close the connection instead of returning 414. */
  private static final int GET_BYTES_MAX = 1 << 20;

  /** The prefix that maps a message header to an HTTP header, as in POST /pub. */
  private static final String HEADER_PREFIX = "X-Nsqext-";

  /** Other names are not valid in HTTP. */
  private static final Pattern HEADER_NAME = Pattern.compile("[!#$%&'*+.^_`|~0-9A-Za-z-]+");

  private static final Pattern HEADER_TEXT = Pattern.compile("[ -~]*");

  /** Which URLs receive each message. */
  enum Mode {
    ROUND_ROBIN,
    /** Like round-robin, but failed URLs are skipped for a while. */
    HOSTPOOL,
    /** Like hostpool, but faster URLs are preferred. */
    EPSILON_GREEDY,
    MULTICAST;

    @Override
    public String toString() {
      return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
  }

  @Option(
      names = "--post",
      paramLabel = "URL",
      description = "URL to POST each message to; repeatable.")
  private final List<String> posts = new ArrayList<>();

  @Option(
      names = "--get",
      paramLabel = "URL",
      description = "URL to GET for each message, with %%s replaced by the message; repeatable.")
  private final List<String> gets = new ArrayList<>();

  @Option(
      names = "--mode",
      paramLabel = "MODE",
      defaultValue = "hostpool",
      description = "With several URLs: ${COMPLETION-CANDIDATES} (default: ${DEFAULT-VALUE}).")
  private Mode mode;

  @Option(
      names = "-n",
      paramLabel = "N",
      defaultValue = "100",
      description = "Maximum concurrent requests (default: ${DEFAULT-VALUE}).")
  private int requests;

  @Option(
      names = "--sample",
      paramLabel = "SHARE",
      defaultValue = "1.0",
      description =
          "Fraction of messages to send, from 0 to 1; the others are dropped (default: all).")
  private double sample;

  @Option(
      names = "--content-type",
      paramLabel = "TYPE",
      defaultValue = BINARY,
      description = "Content type of POST requests (default: ${DEFAULT-VALUE}).")
  private String contentType;

  @Option(
      names = "--header",
      paramLabel = "NAME:VALUE",
      description =
          "Header for each request; repeatable. @FILE reads one, such as a token, from a file.")
  private final List<String> headers = new ArrayList<>();

  @Option(
      names = "--http-client-connect-timeout",
      paramLabel = "DURATION",
      defaultValue = "2s",
      description = "Timeout for connecting (default: ${DEFAULT-VALUE}).")
  private Duration connectTimeout;

  @Option(
      names = "--http-client-request-timeout",
      paramLabel = "DURATION",
      defaultValue = "20s",
      description = "Timeout for the response (default: ${DEFAULT-VALUE}).")
  private Duration requestTimeout;

  @Option(
      names = "--status-every",
      paramLabel = "N",
      defaultValue = "250",
      description =
          "Log the request times after this many requests; 0 = never (default: ${DEFAULT-VALUE}).")
  private int statusEvery;

  @Option(
      names = "--tls-root-ca-file",
      paramLabel = "FILE",
      description = "CA certificates to trust, in PEM (default: the JVM trust store).")
  private Path authority;

  /** The targets that have received an item that another multicast target has yet to accept. */
  private final Map<Item, Set<Target>> reached = Collections.synchronizedMap(new WeakHashMap<>());

  private final String userAgent;
  private List<FixedHeader> fixedHeaders;
  private List<String> addresses;
  private Map<String, HttpUrl> postUrls;
  private HttpTargets targets;
  private Map<String, RequestTimes> times;
  private RequestTimes allTimes;
  private HttpSender sender;

  public HttpOutput(String userAgent) {
    this.userAgent = userAgent;
  }

  @Override
  public void check() {
    require(!gets.isEmpty() || !posts.isEmpty(), "--get or --post required");
    require(gets.isEmpty() || posts.isEmpty(), "use --get or --post not both");
    require(
        gets.stream().allMatch(url -> url.split(BODY, -1).length == 2),
        "invalid GET address - must be a printf string");
    require(sample >= 0 && sample <= 1, "ERROR: --sample must be between 0.0 and 1.0");
    require(requests > 0, "-n should be positive");
    require(
        requestTimeout.compareTo(Duration.ZERO) > 0,
        "--http-client-request-timeout should be positive");
    require(contentType.equals(BINARY) || !posts.isEmpty(), "--content-type only used with --post");
    require(!contentType.isEmpty(), "--content-type requires a value when used");
    fixedHeaders = headers.stream().map(FixedHeader::parse).toList();
    require(HEADER_TEXT.matcher(contentType).matches(), "--content-type must be one line of ASCII");
    posts.forEach(url -> HttpSender.check(url, authority));
    gets.forEach(url -> HttpSender.check(url.replace(BODY, "").replace("%%", "%"), authority));
  }

  @Override
  public List<CertificateExpiry> certificates() throws IOException {
    return HttpSender.expiries(authority);
  }

  @Override
  public void open() throws IOException {
    check();
    addresses = posts.isEmpty() ? gets : posts;
    postUrls =
        posts.stream().distinct().collect(Collectors.toMap(Function.identity(), HttpUrl::of));
    targets = new HttpTargets(addresses, mode == Mode.EPSILON_GREEDY);
    int each =
        addresses.size() == 1 ? 0 : statusEvery; // with one address, only the total is logged
    times =
        addresses.stream()
            .distinct()
            .collect(
                Collectors.toMap(
                    Function.identity(), url -> new RequestTimes(HttpUrl.shown(url), each)));
    allTimes = new RequestTimes("aggregate", statusEvery);
    sender = new HttpSender(targets, connectTimeout, authority);
  }

  @Override
  public int batchMax() {
    return 1;
  }

  @Override
  public int parallelism() {
    return requests;
  }

  @Override
  public CompletionStage<List<Failure>> write(List<Item> items) {
    Item item = items.get(0);
    if (sample < 1 && ThreadLocalRandom.current().nextDouble() > sample) {
      return CompletableFuture.completedStage(
          List.of(new Failure(item, "is not in the sample", Fault.NONE)));
    }
    if (!gets.isEmpty() && item.body().length > GET_BYTES_MAX) {
      return CompletableFuture.completedStage(
          List.of(new Failure(item, "is too large for a URL; use --post", Fault.MESSAGE)));
    }
    long start = System.nanoTime();
    return send(item, start)
        .thenApply(
            failure -> {
              allTimes.add(start);
              return failure.stream().toList();
            });
  }

  private CompletionStage<Optional<Failure>> send(Item item, long start) {
    if (mode == Mode.MULTICAST) {
      return multicast(item);
    }
    Target target = targets.next(start);
    return exchange(target, item)
        .whenComplete((failure, thrown) -> judge(target, start, thrown == null && isWell(failure)));
  }

  /** A bad message says nothing about the server's health. */
  private static boolean isWell(Optional<Failure> failure) {
    return failure.isEmpty() || failure.get().fault() == Fault.MESSAGE;
  }

  private void judge(Target target, long start, boolean isWell) {
    long now = System.nanoTime();
    if (isWell) {
      targets.succeeded(target, now - start);
    } else if (mode != Mode.ROUND_ROBIN) {
      targets.failed(target, now);
    }
  }

  /** A target that fails neither keeps the item from the others nor makes them get it again. */
  private CompletionStage<Optional<Failure>> multicast(Item item) {
    Set<Target> done = reached.computeIfAbsent(item, any -> ConcurrentHashMap.newKeySet());
    List<CompletableFuture<Optional<Failure>>> answers = new ArrayList<>();
    for (Target target : targets.all()) {
      if (!done.contains(target)) {
        answers.add(
            exchange(target, item)
                .thenApply(
                    failure -> {
                      if (failure.isEmpty()) {
                        done.add(target);
                      }
                      return failure;
                    })
                .toCompletableFuture());
      }
    }
    return CompletableFuture.allOf(answers.toArray(CompletableFuture<?>[]::new))
        .thenApply(
            all -> {
              // An item is rejected only when no other target still waits for it.
              Optional<Failure> failure =
                  answers.stream()
                      .flatMap(answer -> answer.join().stream())
                      .max(Comparator.comparing(Failure::fault));
              if (failure.isEmpty()) {
                reached.remove(item);
              }
              return failure;
            });
  }

  private CompletionStage<Optional<Failure>> exchange(Target target, Item item) {
    WebRequest request = request(target.address(), item);
    long start = System.nanoTime();
    CompletionStage<WebResponse> sent =
        mode == Mode.MULTICAST ? sender.sendCopy(target, request) : sender.send(target, request);
    return sent.thenCompose(
        response -> {
          times.get(target.address()).add(start);
          if (gets.isEmpty() ? response.status / 100 == 2 : response.status == OK) {
            return CompletableFuture.completedStage(Optional.empty());
          }
          return sender
              .isConfirmedBy(request, response)
              .thenApply(
                  isStored -> isStored ? Optional.empty() : Optional.of(failure(item, response)));
        });
  }

  private WebRequest request(String address, Item item) {
    HttpUrl url =
        gets.isEmpty()
            ? postUrls.get(address)
            : HttpUrl.of(address.replace(BODY, escaped(item.body())).replace("%%", "%"));
    WebRequest request = new WebRequest(url, requestTimeout).keeping(HttpFaults.EXCERPT_BYTES);
    if (gets.isEmpty()) {
      request.post(contentType, item.body());
    }
    request.header("User-Agent", userAgent);
    item.headers()
        .forEach(
            (name, text) -> {
              if (HEADER_NAME.matcher(name).matches() && HEADER_TEXT.matcher(text).matches()) {
                request.header(HEADER_PREFIX + name, text);
              }
            });
    if (!item.key().isEmpty()) {
      request.header(KEY_HEADER, escaped(item.key().getBytes(UTF_8)).replace("+", "%20"));
    }
    fixedHeaders.forEach(each -> each.addTo(request));
    return request;
  }

  private static Failure failure(Item item, WebResponse response) {
    String reason = "got status code " + response.status + HttpFaults.remedy(response);
    return new Failure(item, reason, HttpFaults.of(response));
  }

  /** Like Go's QueryEscape: letters, digits and -_.~ are unchanged, and a space becomes a plus. */
  private static String escaped(byte[] body) {
    return URLEncoder.encode(new String(body, ISO_8859_1), ISO_8859_1) // byte by byte
        .replace("*", "%2A")
        .replace("%7E", "~");
  }

  @Override
  public String toString() {
    return (posts.isEmpty() ? gets : posts)
        .stream().map(HttpUrl::shown).collect(Collectors.joining(", "));
  }

  /** Logs request latency every N requests, in the format of the NSQ utilities. */
  private static final class RequestTimes {
    private static final Logger LOG = LoggerFactory.getLogger("requests");

    private final String name;
    private final double[] millis;
    private int count;

    /** {@code every} is the number of requests between log lines; 0 = never. */
    RequestTimes(String name, int every) {
      this.name = name;
      this.millis = new double[every];
    }

    synchronized void add(long startNanos) {
      if (millis.length == 0) {
        return;
      }
      millis[count++] = (System.nanoTime() - startNanos) / 1e6;
      if (count == millis.length) {
        LOG.info(line());
        count = 0;
      }
    }

    private String line() {
      double average = Arrays.stream(millis).average().orElse(0);
      Arrays.sort(millis); // in place, because they are about to be overwritten
      return String.format(
          Locale.ROOT,
          "[%s]: finished %d - 99th: %.2fms - 95th: %.2fms - avg: %.2fms",
          name,
          count,
          percentile(0.99),
          percentile(0.95),
          average);
    }

    private double percentile(double share) {
      return millis[Math.min(count - 1, (int) Math.ceil(share * count + 0.5))];
    }
  }
}
