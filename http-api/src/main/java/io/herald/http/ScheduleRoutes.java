package io.herald.http;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.herald.broker.Broker;
import io.herald.broker.request.BrokerException;
import io.herald.broker.schedule.ScheduleSpec;
import io.herald.broker.schedule.admin.Schedules;
import io.herald.http.operation.ScheduleOperations;
import io.herald.http.response.HttpError;
import io.herald.http.response.ScheduleList;
import io.herald.http.response.ScheduleList.Handled;
import io.herald.http.route.Exchange;
import io.herald.http.route.QueryParameters;
import io.herald.http.route.RouteTable;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.name.TopicName;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.function.BooleanSupplier;
import java.util.function.Function;

/**
 * Lists, sets, deletes and runs the schedules of a topic.
 *
 * @param hasIndependentNodes whether other nodes may store their own part of a topic
 */
record ScheduleRoutes(
    Function<Exchange, Broker> brokers, BooleanSupplier hasIndependentNodes, long maxMsgSize) {

  void addTo(RouteTable routes) {
    routes
        .add(ScheduleOperations.LIST, this::list)
        .add(ScheduleOperations.SET, this::set)
        .add(ScheduleOperations.DELETE, this::delete)
        .add(ScheduleOperations.RUN, this::run);
  }

  private Schedules schedules(Exchange exchange) {
    return new Schedules(brokers.apply(exchange));
  }

  private static String name(Exchange exchange) {
    String name = exchange.query().find("name").orElse("");
    try {
      ScheduleSpec.checkName(name);
    } catch (IllegalArgumentException wrong) {
      throw HttpError.invalid(wrong.getMessage());
    }
    return name;
  }

  private CompletionStage<ScheduleList> list(Exchange exchange) {
    TopicName topic = exchange.topic();
    return exchange.query().find("name").isPresent()
        ? find(exchange, name(exchange))
        : schedules(exchange)
            .list(topic)
            .thenApplyAsync(all -> ScheduleList.of(topic, all), exchange.account());
  }

  private CompletionStage<ScheduleList> find(Exchange exchange, String name) {
    TopicName topic = exchange.topic();
    return schedules(exchange)
        .find(topic, name)
        .thenApply(one -> ScheduleList.of(topic, List.of(one)));
  }

  private CompletionStage<ScheduleList> set(Exchange exchange) {
    TopicName topic = exchange.topic();
    String name = name(exchange);
    String limit = "body: must have at most " + ScheduleSpec.BODY_BYTES_MAX + " bytes";
    return exchange
        .body(ScheduleSpec.BODY_BYTES_MAX, new HttpError(413, "BODY_TOO_BIG", limit))
        .thenCompose(
            body -> {
              Map<String, ScheduleSpec> wanted = Map.of(name, spec(exchange.query(), body));
              check(exchange, wanted);
              return brokers
                  .apply(exchange)
                  .createTopic(topic, 0, false)
                  .thenCompose(done -> schedules(exchange).set(topic, wanted));
            })
        .thenCompose(done -> BrokerException.afterStoring(find(exchange, name)));
  }

  private static ScheduleSpec spec(QueryParameters query, byte[] body) {
    try {
      return ScheduleSpec.of(
          query.find("cron").orElse(""),
          query.find("zone").orElse(""),
          UTF_8.newDecoder().decode(ByteBuffer.wrap(body)).toString());
    } catch (CharacterCodingException binary) {
      throw HttpError.invalid("body: must be text in UTF-8");
    } catch (IllegalArgumentException wrong) {
      throw HttpError.invalid(wrong.getMessage());
    }
  }

  /** Rejects valid schedules that this node cannot accept, before the request changes anything. */
  void check(Exchange exchange, Map<String, ScheduleSpec> wanted) {
    boolean isForThisNode = exchange.query().isTrue("this_node");
    if (wanted.isEmpty()) {
      return;
    } else if (exchange.topic().isEphemeral()) {
      throw HttpError.invalid("topic: ephemeral topics have no schedules");
    } else if (!isForThisNode && hasIndependentNodes.getAsBoolean()) {
      throw new HttpError(
          409,
          "THIS_NODE_REQUIRED",
          "each independent node would run a schedule separately; choose one node, and add"
              + " --this-node, or this_node=true over HTTP");
    }
    wanted.forEach(
        (name, spec) -> {
          if (spec.body().getBytes(UTF_8).length > maxMsgSize) {
            throw HttpError.invalid("schedule " + name + ": body: larger than --max-msg-size");
          }
        });
  }

  private CompletionStage<Handled> delete(Exchange exchange) {
    TopicName topic = exchange.topic();
    String name = name(exchange);
    return schedules(exchange)
        .delete(topic, name)
        .thenApply(done -> new Handled(topic, name, Optional.empty()));
  }

  private CompletionStage<Handled> run(Exchange exchange) {
    TopicName topic = exchange.topic();
    String name = name(exchange);
    return schedules(exchange)
        .run(topic, name, exchange.publisher(""))
        .thenApply(run -> new Handled(topic, name, Optional.of(MessageId.toString(run.firstId()))));
  }
}
