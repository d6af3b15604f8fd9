package io.herald.multijvm.model;

import static io.herald.multijvm.model.Generator.FLOOD;
import static io.herald.multijvm.model.Generator.KEY;
import static io.herald.multijvm.model.Generator.POISON;
import static io.herald.multijvm.model.Generator.feature;

import io.herald.multijvm.model.Generator.Feature;
import java.util.List;

/** The {@link Generator}'s templates for jobs. */
final class JobFeatures {
  /** The cap is always set, because the default would let a drain take hours. */
  private static final String RETRY_DELAY = "retry-delay=1s max-retry-delay={1s|2s|4s}";

  /** The cap is never below the timeout of an HTTP consumer. */
  private static final String TIMEOUTS = "msg-timeout={1s|2s} max-msg-timeout={2s|3s}";

  private static final String NAMED_KEY = "key={k1|k1|k2}";
  private static final String REMINDER =
      "{PUB|/pub|MPUB count=2|/mpub count=3} T at={1500|4000|9000|-5000}";
  private static final String CANCEL = "{/message/cancel|/message/cancel|cancel-by-PUB} T ";
  private static final String RESTART = "{crash|restart|crash all=true}";
  private static final String SCHEDULE = "/topic/schedule {zone=Asia/Kathmandu||}";

  static final List<Feature> ALL =
      List.of(
          feature(
              "retry-delays",
              40,
              "/channel/config a/c " + RETRY_DELAY + " {max-attempts=4|}",
              "MPUB T count=2 poison=true "
                  + KEY
                  + ";SUB T/C stay=true poison={REQ|postpone delay=200|REQ delay=5000|hold timeout=1000};wait millis={1500|4000|8000};{CLS T/C|}",
              "{probe T/C {timeout=true|policy=true|}|/channel/config T/C {"
                  + RETRY_DELAY
                  + "|retry-delay=}}"),
          feature(
              "channel-timeouts",
              30,
              "/channel/config a/c " + TIMEOUTS,
              "PUB T poison=true;SUB T/C stay=true {timeout=0|timeout=0|} poison={hold|TOUCH};wait millis=3500",
              "{probe T/C timeout=true policy=true|/channel/config T/C {"
                  + TIMEOUTS
                  + "|msg-timeout= max-msg-timeout=}}"),
          new Feature(
              "long-jobs",
              15,
              Store.SIMULATED::equals,
              "",
              List.of(
                  "/channel/config T/C msg-timeout=90s max-msg-timeout=90s;PUB T poison=true;"
                      + "SUB T/C stay=true timeout=0 poison=hold;wait millis=70000;CLS T/C")),
          feature(
              "max-in-flight",
              30,
              "/channel/config a/c max-in-flight={1|2|5}",
              "MPUB T count=9;SUB T/C stay=true rdy={1|4} others=hold;SUB T/C stay=true others=hold;{*|};CLS T/C",
              "/channel/config T/C max-in-flight={1|2|5|}"),
          feature(
              "total-rates",
              30,
              "/topic/partition/expand a partition_num=4",
              "/channel/config T/C rate-limit={5|120/m|7200/h};/mpub T count=9 partition=0;/mpub T count=9 partition=1;"
                  + "/mpub T count=9 partition=2;SUB T/C stay=true;wait millis={1500|4000};{/channel/config T/C rate-limit=|}"),
          feature(
              "reminders",
              50,
              "",
              REMINDER + " " + NAMED_KEY + " {replace=true|replace=true once=true|} " + POISON,
              REMINDER
                  + " key=k1;{*|"
                  + FLOOD
                  + "||};{"
                  + CANCEL
                  + "key=k1|PUB T key=k1 replace=true {at=2000|}};{"
                  + RESTART
                  + "|*||}",
              "PUB T key=k1 at=300 poison=true;wait millis=400;{SUB T/C poison={hold|REQ delay=2500}|};"
                  + CANCEL
                  + NAMED_KEY,
              "PUB T key=k2 at=4000 replace=true once=true;DPUB T key=k2 defer=4000;republish T"),
          feature(
              "schedules",
              30,
              SCHEDULE,
              "{"
                  + SCHEDULE
                  + "|/topic/schedule/run|expand-schedule|/topic/schedule/delete;*;{"
                  + SCHEDULE
                  + "|}}"),
          new Feature(
              "occurrences",
              25,
              Store::isSimulated,
              SCHEDULE,
              List.of(
                  "{occurrences|wait-for-minute before={0|0|2|20|300};{"
                      + RESTART
                      + "|power-cut all=true|*}|downtime for=300000 {crash=true|}}")),
          feature(
              "replays",
              35,
              "",
              "MPUB T count=3 key=k1;MPUB T count=2 key=k2;{SUB T/C|settle};"
                  + "/channel/replay T/C from={beginning|beginning|id|time} message={0|3|11} {to=time|||} "
                  + "{key=k1|header=k2|} {once=true||dry_run=true};{settle|}"),
          feature(
              "outcomes",
              60,
              "",
              "outcomes T",
              "MPUB T count=3;{SUB T/C|/channel/empty T/C|/channel/seek T/C to=end confirm=true};"
                  + "{"
                  + RESTART
                  + "|wait millis=1500|*};outcomes T"));

  private JobFeatures() {}
}
