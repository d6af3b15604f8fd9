package io.herald.multijvm.model;

import static java.util.stream.Collectors.joining;

import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Makes a random script from a seed. Each script uses a random subset of the features, which
 * reaches deeper states than using all of them at once (Groce et al., "Swarm Testing").
 *
 * <p>A feature is a list of templates. {@code {x|y}} stands for one of its alternatives, {@code T}
 * for a topic and {@code T/C} for a channel; {@code ;} separates consecutive steps, and {@code *}
 * stands for any of the script's templates.
 *
 * <p>In the simulation, the seeds 100 to 199, 300 to 399 and so on span months. From 1000 on, the
 * first half of every hundred seeds adds the {@link JobFeatures}.
 */
final class Generator {
  private static final int LINES = 30;
  private static final Pattern CHOICE = Pattern.compile("\\{([^{}]*)}");

  /** Steps whose model assumes that nothing else runs. */
  private static final Pattern ALONE =
      Pattern.compile(
          "settle|probe|restore|small-disk|archive|-object|-segment|republish|wait|CLS|late=| & "
              + "|age for|downtime|old-counters|occurrences|outcomes");

  private static final Pattern NODE_FAULT =
      Pattern.compile(
          "^(crash|power-cut|restart|kill|suspend|isolate|transfer|grow|repair|/cluster/)");
  static final String KEY = "{key=k1|key=k1|key=k2|key=k3|}";
  static final String POISON = "{poison=true|}";
  static final String SUB = "SUB T/C rdy={1|4|100|100} {stay=true||}";
  static final String FLOOD =
      "{MPUB|/mpub} T batches={3|5} count=8 size=65000 {compressible=true|} " + KEY + " " + POISON;
  private static final String FILL = "MPUB T batches=60 count=8 size=65000 poison=true " + KEY;

  /** Shows what a change has done, before another step undoes or excuses it. */
  private static final String OBSERVATION =
      "{inspect T/C|inspect T/C|probe T/C|/pub T partition=0;/pub T partition=1;/pub T partition=2;SUB T/C poison=hold}";

  /** Lets backoffs and timeouts run out, and empties the caches before the channels drain. */
  private static final String ENDING =
      "inspect a/c;{wait millis=20000|wait millis=1500|};{crash|restart|power-cut|power-cut;restart|}";

  /** Leaves failed messages behind, and removes the settings that would excuse a stall. */
  private static final String BACKLOG =
      "CLS a/c;/topic/config a ttl= limit-bytes=;/channel/config a/c max-attempts= order-by=;/topic/unpause a;/channel/unpause a/c;"
          + FLOOD
          + ";SUB a/c {poison|others}=hold";

  /** A failed write may still be stored, above all if the node dies before it can undo it. */
  private static final String FAILED_WRITE =
      "PUB T;fail-disk millis=300 {percent=30|only=fsync|only=fsync};{PUB|MPUB|/mpub} T batches=4 count=2;{crash|crash|crash|power-cut}";

  /** Any kind of call to the file system fails, once or for a while. */
  private static final String FAILING_CALLS =
      "fail-disk calls={stat|stat|list|open|read|create|rename|delete|stat,open,list|all|all} error={EIO|EACCES|EMFILE}"
          + " {millis={100|1000|3000} percent={3|20|100}|millis=3000 once={1|2|3|5|8|13|{2|3|4|5}{0|1|2|3|4|5|6|7|8|9}}}";

  /** A running channel reaches segments that the store has not opened yet. */
  private static final String FAILED_STAT_OF_BACKLOG =
      FLOOD
          + ";"
          + FLOOD
          + ";restart;wait millis=600;fail-disk calls=stat error=EACCES millis=3000 percent=100;"
          + SUB;

  /**
   * Neither a clean mark nor the commit log says what the logs contain. A node checks its directory
   * with about 55 calls before it opens them.
   */
  private static final String FAILED_STAT_AT_START =
      "PUB T;restart;fail-disk calls=stat error=EIO millis=3000 once={6|7|7|8|8|9|10|11}{0|1|2|3|4|5|6|7|8|9} start=true;crash;PUB T";

  /** An attempt arrives after its retry has been answered, and after new things were created. */
  private static final String LATE_REQUEST =
      Stream.of(
              "/topic/delete T",
              "/topic/empty T channels={true|false}",
              "/channel/delete T/C",
              "/channel/empty T/C",
              "/channel/seek T/C to=end confirm=true",
              "/channel/seek T/C to=beginning",
              "/channel/config T/C skip=true")
          .map(request -> request + " late={1|2|3};" + request)
          .collect(
              joining(
                  "|",
                  "{",
                  "};/topic/create T;/channel/create T/C;/channel/config T/C skip=;/mpub T count=3;{SUB T/C|};wait millis=1500;"
                      + OBSERVATION));

  private static final String AGE = "age for={3h|14h|30h|60h|80h|170h}";

  /** The flags that could change the fate of a stored message. An empty value is the default. */
  private static final String FLAG =
      "{max-defer-timeout={10s|24h|2400h|}|max-req-timeout={10s|24h|2400h|}|retention-age={24h|120h|}"
          + "|local-retention-age={0s|240h|}|segment-bytes={1MiB|4MiB|64MiB}|max-msg-size={240|240|}"
          + "|max-body-size={1KiB|}|max-header-size={128|}|msg-timeout={1s|20s} max-msg-timeout={20s|}"
          + "|max-deferred-per-channel={2|}}";

  private static final String DOWNTIME =
      "downtime for={0h|0h|2h|30h|100h|1000h} {crash=true||} " + FLAG + " " + FLAG;

  private static final String AFTER_DELAY =
      "{downtime max-defer-timeout={10s|24h} max-req-timeout={10s|24h}|"
          + DOWNTIME
          + "|};{"
          + AGE
          + "|};"
          + SUB;

  /**
   * Steps that belong together.
   *
   * @param share the percentage of scripts that use it
   * @param setup runs once, near the beginning
   * @param steps the templates to choose from
   */
  record Feature(
      String name, int share, Predicate<Store> stores, String setup, List<String> steps) {}

  static Feature feature(String name, int share, String setup, String... steps) {
    return new Feature(name, share, any -> true, setup, List.of(steps));
  }

  private static Feature onDisk(String name, int share, String setup, String... steps) {
    return new Feature(name, share, Store::isOnDisk, setup, List.of(steps));
  }

  static final List<Feature> FEATURES =
      List.of(
          feature(
              "basics",
              100,
              "",
              "{PUB|PUB_EXT|PUB_TRACE|/pub|/pub_ext} T " + KEY + " " + POISON,
              "{MPUB|MPUB_EXT|MPUB_TRACE|/mpub} T count={2|5|40} {gzip=true|} "
                  + KEY
                  + " "
                  + POISON,
              FLOOD,
              "{PUB|MPUB|PUB_EXT} T batches={4|20} count=2 pipelined=true " + KEY + " " + POISON,
              SUB + " poison={FIN|hold|TOUCH|REQ|REQ delay={200|2500}}",
              SUB + " poison={hold|REQ}",
              "{CLS T/C|inspect T/C|probe T/C {timeout=true|} {defer=700|}|wait millis={300|1200}|{settle|wait millis=100}}"),
          feature("otlp", 20, "", "/v1/logs T count={1|5|40} " + POISON),
          feature(
              "events",
              15,
              "{/channel/config a/c envelope=cloudevents|}",
              "/pub T {event=structured|event=binary " + KEY + "} {once=true|} " + POISON),
          feature(
              "oversized",
              10,
              "",
              "/mpub T count={1|5} oversized=true {gzip=true|} {once=true|} " + KEY + " " + POISON),
          feature(
              "consumers",
              25,
              "",
              SUB + " {others=hold|timeout=1000 poison=hold|filter=k1}",
              "/channel/receive T/C max={1|20} poison={/channel/finish|/channel/requeue|/channel/touch} {dead=true|}",
              "{SUB T|/channel/create T/C}"),
          feature(
              "deferral",
              35,
              "",
              "{DPUB|DPUB_EXT|/pub|/mpub count=3} T defer={300|2000|6000} " + KEY,
              "{DPUB T defer=4000|/channel/cancel T/C message={0|1|2|3}}"),
          feature(
              "deduplication",
              25,
              "",
              "{PUB|MPUB|/mpub} T count=3 once=true {low=true|} " + KEY,
              "{||||||||PUB T batches=1100 pipelined=true once=true;}republish T"),
          feature(
              "order",
              45,
              "{/channel/config a/c order-by={key|key|key|partition|json:x.y.k|header:k|publisher} {order-on-failure=block||}|/channel/config a/c order-by=key|/topic/delete a;/topic/create a ordered=true partition_num={1|2};/channel/create a/c}",
              "{/channel/config T/C {order-by={key|partition|}|order-on-failure={block|}}|SUB_ORDERED T/C|MPUB T count=9 key=k1|MPUB T count=9 key=k2 poison=true}",
              "{/channel/unblock T/C action={retry|skip}|MPUB T count=4 key=k1 poison=true}"),
          feature(
              "dead-letters",
              45,
              "/channel/config a/c max-attempts={1|2|3} {dead-letter-topic=shared|||}",
              "MPUB T count=2 poison=true "
                  + KEY
                  + ";"
                  + SUB
                  + " {poison={REQ|REQ stock=true|dead|reason|report}|others={dead|hold poison=hold}};wait millis=150;{/channel/redrive T/C & /channel/redrive T/C;SUB T/C||}",
              "{/channel/redrive T/C {limit=1|reason=poison||}|/channel/redrive T/C & /channel/redrive T/C|/channel/config T/C max-attempts={1|3|}}"),
          feature(
              "import",
              25,
              "{/channel/create a/d|}",
              "/import/messages {T/C|T/C|T} count={1|3|20} batches={1|1|3} once=true"),
          feature(
              "ttl",
              20,
              "/topic/config a ttl={1s|2s|600s}",
              "{/topic/config T ttl={1s|3s|}|wait millis=1500}"),
          feature(
              "pause",
              30,
              "",
              "/channel/pause T/C;*;*;/mpub T count=3;" + SUB + ";{/channel/unpause T/C|}",
              "{/topic/pause T;*;*;/topic/unpause T|/topic/pause T|/channel/unpause T/C}"),
          feature(
              "partitions",
              35,
              "",
              "/topic/partition/expand T partition_num={2|3|4} {remap-keys=true|||}",
              "{/mpub T count=3 partition={0|1|2}|INTERNAL_CREATE_TOPIC T partition={1|2}|/topic/apply T/C partitions={1|3} {max-attempts=2|order-by=key|}}"),
          feature(
              "seek",
              40,
              "",
              "{*|};/channel/seek T/C to=beginning {confirm=true|}",
              "{/channel/seek T/C to={beginning|end|id|time|offset partition=0} message={0|3|11|29} {confirm=true|confirm=true|dry_run=true|}|/channel/create T/C from={beginning|id|time|end} message={0|7} {confirm=true|}|{/channel/setoffset T/C|SUB_ADVANCED T/C}}"),
          feature(
              "removal",
              20,
              "",
              "{/channel/empty T/C|/topic/empty T channels=true|/channel/config T/C skip={true|}}",
              "{/channel/delete T/C|/channel/create T/C|/channel/create T/C|{/topic/delete T|/channel/config T/C expire-unused={2s|1h}}}"),
          feature(
              "retention",
              40,
              "/topic/config a {retention-age={0s|1s}|retention-bytes=2MiB}",
              FLOOD + ";" + SUB + " poison={hold|REQ delay=5000};wait millis=1200",
              "/topic/config T {retention-age={0s|2s|}|retention-bytes={2MiB|}|compression={none|}}"),
          feature(
              "size-limits",
              20,
              "/topic/config a limit-bytes={2MiB|3MiB} {when-full=drop-oldest|}",
              "{/topic/config T {limit-bytes={2MiB|}|when-full={drop-oldest|}}|" + FLOOD + "}"),
          feature(
              "rate-limits",
              25,
              "/topic/config a when-limited={overflow|overflow|reject|wait} {publish-rate=40|publish-byte-rate=2MiB|}",
              "{/mpub|MPUB} T count={3|8} size={20|65000} low=true " + POISON,
              "{/topic/config T {when-limited={overflow|}|publish-limit-by={publisher|header:k}|overflow-share={0|50}|overflow-limit-bytes=2MiB {overflow-when-full=drop-oldest|}}|/channel/config T/C {rate-limit={200|}|rate-limit-bytes={8MiB|}}}"),
          feature(
              "formats",
              10,
              "",
              "{/channel/config T/C {envelope={cloudevents|}|trace-one-in={1|}|unwanted=finish}|/topic/config T trace-one-in=2}"),
          feature(
              "crashes",
              30,
              "",
              "{crash|crash|crash all=true|restart|kill|suspend millis={500|4000}}"),
          new Feature(
              "membership",
              100,
              Store.ELASTIC::equals,
              "",
              List.of("{grow|grow;*;*;/cluster/remove {dead=true|}|repair|/cluster/recover}")),
          new Feature(
              "power-cuts",
              40,
              Store::isSimulated,
              "",
              List.of("{power-cut|power-cut all=true|crash}")),
          new Feature(
              "disk-faults",
              35,
              Store::isSimulated,
              "",
              List.of(
                  "{stall-disk millis={300|7000}|fail-disk millis={20|300|3000} percent={10|100}}",
                  FAILED_WRITE)),
          new Feature(
              "failing-calls",
              35,
              Store::isSimulated,
              "",
              List.of(
                  FAILING_CALLS + ";*",
                  FLOOD
                      + ";"
                      + FAILING_CALLS
                      + " start=true;{crash|restart|restart|power-cut};{PUB T|"
                      + SUB
                      + "}",
                  FLOOD + ";restart;" + FAILING_CALLS + ";" + SUB,
                  FAILED_STAT_OF_BACKLOG,
                  FAILED_STAT_AT_START)),
          new Feature(
              "missing-segments",
              15,
              Store.SIMULATED::equals,
              "",
              List.of(
                  "{"
                      + FLOOD
                      + "|};hide-segment T/C segment={0|1|2|3|7} {file=true|} millis={300|3000}")),
          new Feature(
              "failovers",
              70,
              Store.SIMULATED_CLUSTER::equals,
              "",
              List.of(
                  "{transfer|transfer|isolate millis={500|3000|8000}|isolate links={in|out|one} millis={3000|8000}|suspend millis={1000|6000}}")),
          new Feature(
              "bad-links",
              40,
              Store.SIMULATED_CLUSTER::equals,
              "",
              List.of("bad-links millis={300|3000} {percent={2|20}|delay={20|700}}", LATE_REQUEST)),
          new Feature(
              "backups",
              15,
              Store::isOnDisk,
              "",
              List.of("{backup|backup;" + SUB + " poison=dead;restore}")),
          onDisk(
              "tiering",
              40,
              "{/topic/config a {local-retention-age=0s|local-retention-bytes=1MiB}||}",
              FLOOD + ";wait millis=600",
              "{/topic/config T {local-retention-age={0s|0s|}|archive={false|}}|/topic/skip-lost T confirm=true}"),
          onDisk(
              "archive-faults",
              35,
              "{/topic/config a local-retention-age=0s|}",
              "archive faults={down|hang|GET|GET,LIST,DELETE|PUT|DELETE|LIST|short-list||};{probe T/C|"
                  + FLOOD
                  + ";wait millis=1500;probe T/C|}",
              FLOOD
                  + ";wait millis=600;{damage-object T object={0|1|2} how={delete|flip|truncate}|damage-object T|replace-archive};{/topic/config T local-retention-age=0s;wait millis=600|}"),
          new Feature(
              "private-archives",
              15,
              Store.REPLICATED::equals,
              "archive faults=private;/topic/config a local-retention-age=0s",
              List.of(FLOOD + ";wait millis=1500;kill;probe T/C")),
          new Feature(
              "small-disk",
              15,
              Set.of(Store.EMBEDDED, Store.REPLICATED, Store.SIMULATED, Store.SIMULATED_CLUSTER)
                  ::contains, // replicas need space to move
              "{/topic/config a archive=false|/topic/config a archive=false|archive faults=down|};small-disk free={20|28}",
              List.of(FILL + ";{SUB T/C others=dead|||}")));

  /** What the scripts that span months add. */
  private static final List<Feature> LONG_FEATURES =
      List.of(
          feature(
              "months",
              100,
              "{/topic/config a retention-age={24h|24h|48h|120h}|downtime retention-age=24h|}",
              AGE,
              "{MPUB T count={2|9}|" + FLOOD + "};" + SUB + ";" + AGE,
              DOWNTIME + ";{" + SUB + "|" + AGE + "|}",
              "/topic/config T retention-age={24h|48h|120h|}"),
          feature(
              "slow-topics",
              50,
              "",
              "/topic/config b retention-age=24h;"
                  + "PUB b;SUB b/c;age for={14h|20h};{restart|crash|*||||};".repeat(5),
              "age for={14h|20h};{restart|crash all=true|downtime for=2h};".repeat(3)),
          feature(
              "long-delays",
              50,
              "{downtime max-defer-timeout=2400h max-req-timeout=2400h|}",
              "{DPUB|/pub|/mpub count=3} T defer={30h|240h|700h|2000h};{"
                  + FLOOD
                  + "|PUB T|};{"
                  + SUB
                  + "|};"
                  + AFTER_DELAY,
              "{MPUB T count={1|3|9} poison=true|"
                  + FLOOD
                  + "};"
                  + SUB
                  + " {poison|poison|others}=REQ delay={30h|240h|700h};wait millis=600;"
                  + AFTER_DELAY),
          feature(
              "long-ttl",
              50,
              "/topic/config {a|b} ttl={14h|30h|100h}",
              "{PUB|MPUB count=5|DPUB defer=30h} {a|b};{restart|" + DOWNTIME + "|};" + AGE,
              "/topic/config T ttl={14h|30h|100h|}"),
          feature(
              "mistakes",
              50,
              "",
              "/channel/create T/C;{MPUB T count=9|"
                  + FLOOD
                  + "};age for={30h|80h|170h};"
                  + "{/channel/empty T/C|/topic/empty T channels=true|/channel/delete T/C|/channel/seek T/C to=end confirm=true};"
                  + "{restart|crash|*||};age for={2h|14h|20h|60h};"
                  + "{/channel/create T/C;/channel/seek T/C to=beginning;settle|}"));

  private static final String FOLLOW =
      "follow points={8|20} interval={10|100|400} slow={0|300|1500|1500} keep={1000|4000|3600000|3600000} {failing={3|15}||}";

  /** Retention removes messages as soon as their dead letters or redriven copies are stored. */
  private static final String DEAD_LETTERS_DURING_POINTS =
      "/topic/config a retention-age=0s;/channel/create a/c;"
          + "MPUB a batches={3|5} count=8 size=65000 poison=true;"
          + FOLLOW
          + ";"
          + "wait millis={100|300|700};SUB a/c {others=dead|poison=dead|poison=hold};wait millis=1200;/channel/redrive a/c;"
              .repeat(2);

  private static final String SICK_DESTINATION =
      "fail-destination {free=0|free=300|free=5000|hang=4000|hang=35000|lose=data/|lose=data/|lose=points/}";

  /** The steps of a continuous backup, which runs beside the others. */
  private static final Feature FOLLOWER =
      new Feature(
          "follower",
          50,
          Store::isSimulated,
          FOLLOW,
          List.of(
              FOLLOW,
              FOLLOW + ";wait millis=600",
              FOLLOW
                  + ";kill-follower write={1|2|3|4|5|7|11} {expiry=true|};wait millis={300|2500}",
              FOLLOW
                  + ";second-follower request={0|0|1|2|3|4|5|6|7|9|12|17} millis={1000|4000|4000|7000} {suspend=true|};wait millis={300|2500}",
              FOLLOW + ";kill-standby write={1|2|3|5|8|13|21|34|55}",
              FOLLOW
                  + ";wait millis={600|3000};"
                  + SICK_DESTINATION
                  + ";MPUB T count=9;"
                  + FOLLOW
                  + ";wait millis={600|5000}",
              FOLLOW
                  + ";wait millis=1500;fill-standby free={0|3000|70000};MPUB T count=9;"
                  + FOLLOW
                  + ";wait millis=2500",
              DEAD_LETTERS_DURING_POINTS,
              "{restore point={0|0|1|5};" + FOLLOW + "|" + DEAD_LETTERS_DURING_POINTS + "}"));

  /** Topics a and b usually have different leaders. */
  private static final String PUBLISHES = "PUB a;/pub b";

  /** A node may miss a freeze, or forget it. Other steps run while the site is frozen. */
  private static final String FROZEN =
      "{mute millis={4000|9000}|mute millis=9000|kill|*|};{freeze|freeze|freeze & MPUB T batches=20 count=2};"
          + PUBLISHES
          + ";{power-cut all=true|power-cut all=true|power-cut|crash|restart|*};"
          + PUBLISHES
          + ";{*|};{"
          + FOLLOW
          + ";wait millis=1500|}";

  /** The steps of a freeze and of a switchover. Each template ends with an open site. */
  private static final Feature SWITCHOVERS =
      new Feature(
          "switchovers",
          50,
          Store::isSimulated,
          "",
          List.of(
              FROZEN
                  + ";{unfreeze;"
                  + PUBLISHES
                  + ";{freeze;"
                  + PUBLISHES
                  + "|}|unfreeze & freeze;"
                  + PUBLISHES
                  + "|};reopen",
              FOLLOW
                  + ";"
                  + SUB
                  + ";"
                  + FROZEN
                  + ";promote;wait millis={600|2500};unfreeze;"
                  + PUBLISHES
                  + ";{restore point=0|};reopen",
              FOLLOW
                  + ";wait millis=600;{*|};promote & MPUB T batches=20 count=2;{kill-follower write={1|3}|second-follower|*|};"
                  + "wait millis={600|2500|5000};{power-cut all=true|crash|*|};unfreeze;"
                  + PUBLISHES
                  + ";{unfreeze confirm=true;PUB T|restore point=0|};reopen",
              FOLLOW
                  + ";wait millis=600;{kill|isolate millis=60000|mute millis=60000|suspend millis=9000|"
                  + SICK_DESTINATION
                  + "|*};"
                  + FOLLOW
                  + ";promote points={0|100} count={1|2|3} {same=true|} {free={0|2000}|} & MPUB T batches=20 count=2;fenced;"
                  + PUBLISHES
                  + ";{unfreeze confirm=true;"
                  + FOLLOW
                  + ";wait millis=2500;PUB T|};reopen"));

  private final Random random;
  private final Store store;
  private final boolean spansMonths;
  private final boolean hasJobs;
  private final List<String> templates = new ArrayList<>();
  private final Set<String> chosen = new HashSet<>();

  /** The node whose disk has failed, and that the next fault hits too; -1 = none. */
  private int failingNode = -1;

  private Generator(long seed, Store store) {
    this.spansMonths = store.isSimulated() && seed / 100 % 2 == 1;
    this.hasJobs = seed >= 1000 && seed % 100 < 50;
    this.random = new Random(new SplittableRandom(seed).nextLong());
    this.store = store;
  }

  /**
   * The script for a seed.
   *
   * @param only the names of the features to use besides the basics; empty for a random subset
   */
  static Script script(long seed, Store store, Set<String> only) {
    return new Generator(seed, store).generate(only);
  }

  /** The names of the features in a seed's script. */
  static Set<String> features(long seed, Store store) {
    Generator generator = new Generator(seed, store);
    generator.generate(Set.of());
    return generator.chosen;
  }

  private Script generate(Set<String> only) {
    List<String> lines = new ArrayList<>(expand("{/channel/create a/c|/channel/create a/c|}"));
    // Half of the simulated scripts have twice the features, for rarer combinations.
    int density = store.isSimulated() ? 1 + random.nextInt(2) : 1;
    lines.addAll(chooseUsual(density, only));
    if (spansMonths) {
      lines.addAll(0, expand("{old-counters bits={31|32} messages={1|3|10|30}|}"));
      lines.addAll(choose(LONG_FEATURES, 1, only));
    }
    boolean beginsWithAll = store.isSimulated() && random.nextInt(3) == 0;
    if (beginsWithAll) {
      lines.addAll(allAtOnce());
    }
    for (int end = lines.size() + (spansMonths ? 2 : 1) * LINES; lines.size() < end; ) {
      List<String> next = expand(pick(templates));
      String previous = lines.isEmpty() ? "wait" : lines.get(lines.size() - 1);
      if (!next.isEmpty() && runsAlong(previous, next.get(0))) {
        String delay = expand("{|| after={1|3|10|40}}").stream().collect(joining("", " ", ""));
        lines.set(lines.size() - 1, (previous + Script.AND + next.remove(0) + delay).strip());
      }
      lines.addAll(next);
      if (store.isSimulated() && isChange(next) && random.nextBoolean()) {
        List<String> observation = expand(OBSERVATION);
        lines.addAll(observation);
        end += observation.size();
      }
    }
    if (store.isSimulated()) {
      lines.addAll(beginsWithAll ? List.of() : allAtOnce());
      List<String> ending =
          spansMonths ? expand("{settle|};age for={80h|170h|260h}") : new ArrayList<>();
      ending.addAll(expand(ending()));
      addFollower(lines, only);
      addSwitchovers(lines, only);
      lines.addAll(ending);
    }
    return new Script(lines);
  }

  /**
   * A long script has fewer features, because many excuse a kept or deleted message; a small disk,
   * all. A script with jobs has fewer to leave room for their steps.
   */
  private List<String> chooseUsual(int density, Set<String> only) {
    List<Feature> usual =
        FEATURES.stream().filter(it -> !spansMonths || !it.name().equals("small-disk")).toList();
    double share = spansMonths ? density * density / 4.0 : hasJobs ? density / 2.0 : density;
    List<String> setup = choose(usual, share, only);
    if (hasJobs || !only.isEmpty()) {
      setup.addAll(choose(JobFeatures.ALL, 1, only));
    }
    return setup;
  }

  /** Inserts its steps into a finished script, so that its points overlap all other features. */
  private void addFollower(List<String> lines, Set<String> only) {
    List<String> setup = choose(List.of(FOLLOWER), 1, only);
    if (!setup.isEmpty()) {
      for (int at = lines.size(); at > 1; at -= 1 + random.nextInt(LINES / 2)) {
        lines.addAll(at, expand(pick(FOLLOWER.steps())));
      }
      lines.addAll(1, setup); // the first step may have to be old-counters
    }
  }

  private void addSwitchovers(List<String> lines, Set<String> only) {
    templates.removeAll(FOLLOWER.steps());
    List<String> others = List.copyOf(templates);
    var unused = choose(List.of(SWITCHOVERS), 1, only);
    templates.retainAll(others); // * must not nest them
    for (int n = 0; n < 2 && chosen.contains(SWITCHOVERS.name()); n++) {
      lines.addAll(1 + random.nextInt(lines.size()), expand(pick(SWITCHOVERS.steps())));
    }
  }

  /** Adds some of these features to the script, and returns their setup. */
  private List<String> choose(List<Feature> features, double density, Set<String> only) {
    List<String> setup = new ArrayList<>();
    for (Feature feature : features) {
      boolean isChosen =
          (only.isEmpty() || feature.share() == 100)
              ? random.nextInt(100) < feature.share() * density || feature.share() == 100
              : only.contains(feature.name());
      if (isChosen && feature.stores().test(store)) {
        setup.addAll(expand(feature.setup()));
        templates.addAll(feature.steps());
        chosen.add(feature.name());
      }
    }
    return setup;
  }

  /**
   * A script ends with its lasting fault at its worst: a full disk, or an outage without caches.
   */
  private String ending() {
    if (chosen.contains("small-disk")) {
      return "{%s|%1$s|};%s"
          .formatted("settle;/topic/config a ttl= limit-bytes= archive=false;" + FILL, ENDING);
    }
    return chosen.contains("archive-faults")
        ? "{%s|%1$s|};%s;archive faults={down|GET|hang};probe a/c".formatted(BACKLOG, ENDING)
        : ENDING;
  }

  /** The first step of each feature, in random order, so that their lasting effects overlap. */
  private List<String> allAtOnce() {
    List<String> lines = new ArrayList<>();
    for (Feature feature : FEATURES) {
      if (chosen.contains(feature.name())) {
        expand(feature.steps().get(0)).stream().limit(1).forEach(lines::add);
      }
    }
    Collections.shuffle(lines, random);
    return lines;
  }

  private static boolean isChange(List<String> lines) {
    return lines.stream().anyMatch(line -> line.matches("/(topic|channel)/.*"));
  }

  /** Most crashes happen in the middle of another step. */
  private boolean runsAlong(String previous, String next) {
    return !ALONE.matcher(previous + " " + next).find()
        && !NODE_FAULT.matcher(previous).find()
        && random.nextInt(10) < (NODE_FAULT.matcher(next).find() ? 8 : 2);
  }

  private List<String> expand(String template) {
    String text = template;
    for (Matcher choice = CHOICE.matcher(text); choice.find(); choice = CHOICE.matcher(text)) {
      String alternative = pick(List.of(choice.group(1).split("\\|", -1)));
      text = text.substring(0, choice.start()) + alternative + text.substring(choice.end());
    }
    text =
        text.replaceAll("\\bT\\b", random.nextInt(8) == 0 ? "b" : "a")
            .replaceAll("/C\\b", random.nextInt(5) == 0 ? "/d" : "/c");
    List<String> lines = new ArrayList<>();
    for (String line : text.split(";", -1)) {
      if (line.equals("*")) {
        lines.addAll(expand(pick(templates).replace("*", "")));
      } else if (!line.isBlank()) {
        lines.add(
            Stream.of(line.split(Script.AND)).map(this::withNode).collect(joining(Script.AND)));
      }
    }
    return lines;
  }

  private String withNode(String step) {
    int node =
        step.matches("\\s*(after|wait|settle|age|downtime|old-).*")
            ? 0
            : random.nextInt(store.nodes);
    if (step.startsWith("fail-disk")) {
      failingNode = node;
    } else if (failingNode >= 0 && NODE_FAULT.matcher(step).find()) {
      node = failingNode;
      failingNode = -1;
    }
    return step.strip().replaceAll(" +", " ") + (node == 0 ? "" : " node=" + node);
  }

  private String pick(List<String> choices) {
    return choices.get(random.nextInt(choices.size()));
  }
}
