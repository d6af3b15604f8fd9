package io.herald.broker.schedule.admin;

import static java.nio.charset.StandardCharsets.UTF_8;

import akka.Done;
import io.herald.broker.Broker;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.BrokerException.Reason;
import io.herald.broker.request.Cancellation;
import io.herald.broker.request.Published;
import io.herald.broker.schedule.ScheduleRequest.DeleteSchedule;
import io.herald.broker.schedule.ScheduleRequest.ListSchedules;
import io.herald.broker.schedule.ScheduleRequest.SchedulesListed;
import io.herald.broker.schedule.ScheduleRequest.SetSchedules;
import io.herald.broker.schedule.ScheduleSpec;
import io.herald.broker.schedule.ScheduleStatus;
import io.herald.broker.schedule.ScheduledMessage;
import io.herald.cluster.runtime.NodeClock;
import io.herald.protocol.message.PublishMetadata;
import io.herald.protocol.name.TopicName;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/** The operations on the schedules of existing topics. They fail with {@link BrokerException}. */
public record Schedules(Broker broker) {

  /** Creates or replaces schedules in one step. The topic's other schedules stay. */
  public CompletionStage<Done> set(TopicName topic, Map<String, ScheduleSpec> byName) {
    if (topic.isEphemeral()) {
      return invalid("ephemeral topics have no schedules");
    }
    Map<String, ScheduleSpec> valid = new TreeMap<>();
    try {
      byName.forEach(
          (name, spec) -> {
            ScheduleSpec.checkName(name);
            valid.put(name, ScheduleSpec.of(spec.cron(), spec.zone(), spec.body()));
          });
    } catch (IllegalArgumentException problem) {
      return invalid(problem.getMessage());
    }
    return broker.change(topic, new SetSchedules(valid, NodeClock.millis()));
  }

  private static CompletionStage<Done> invalid(String why) {
    return CompletableFuture.failedStage(new BrokerException(Reason.INVALID, why));
  }

  /** All schedules, in the order of their names. */
  public CompletionStage<List<ScheduleStatus>> list(TopicName topic) {
    return list(topic, "");
  }

  private CompletionStage<List<ScheduleStatus>> list(TopicName topic, String name) {
    return broker
        .ask(topic, new ListSchedules(name))
        .thenApply(
            results ->
                results.as(SchedulesListed.class).values().stream()
                    .flatMap(each -> each.schedules().stream())
                    .sorted(Comparator.comparing(ScheduleStatus::name))
                    .toList());
  }

  /** One schedule. Unlike {@link #list}, it takes no longer if the topic has thousands. */
  public CompletionStage<ScheduleStatus> find(TopicName topic, String name) {
    return list(topic, name)
        .thenApply(
            found ->
                found.stream()
                    .filter(each -> each.name().equals(name))
                    .findAny()
                    .orElseThrow(BrokerException::noSchedule));
  }

  public CompletionStage<Done> delete(TopicName topic, String name) {
    return broker.change(topic, new DeleteSchedule(name));
  }

  /** Publishes a schedule's message now, in addition to its occurrences. */
  public CompletionStage<Published> run(TopicName topic, String name, PublishMetadata caller) {
    return find(topic, name)
        .thenCompose(
            schedule ->
                broker.publishTo(
                    topic,
                    schedule.partition(),
                    List.of(schedule.spec().body().getBytes(UTF_8)),
                    caller.with(ScheduledMessage.headers(name, NodeClock.millis())),
                    Cancellation.NONE));
  }
}
