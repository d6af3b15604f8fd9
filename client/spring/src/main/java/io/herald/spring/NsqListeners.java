package io.herald.spring;

import io.herald.client.ClientSettings;
import io.herald.client.Consumer;
import io.herald.client.Message;
import io.herald.client.NotRetryableException;
import io.herald.client.Producer;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Parameter;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.Type;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.stream.Stream;
import org.springframework.aop.support.AopUtils;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.context.SmartLifecycle;
import org.springframework.core.MethodIntrospector;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.core.annotation.AnnotationUtils;
import org.springframework.core.env.Environment;
import org.springframework.messaging.handler.annotation.Header;
import org.springframework.messaging.handler.annotation.Headers;
import org.springframework.util.ReflectionUtils;

/**
 * Finds methods annotated with {@link NsqListener} and runs their consumers. Consumers start after
 * all other beans and stop before them.
 */
final class NsqListeners implements BeanPostProcessor, SmartLifecycle {
  private final Environment environment;
  private final ListableBeanFactory beans;
  private final List<Listener> listeners = new CopyOnWriteArrayList<>();
  private volatile boolean isComplete;
  private volatile boolean isRunning;

  /** Resolves its dependencies lazily, because it is created before all other beans. */
  NsqListeners(Environment environment, ListableBeanFactory beans) {
    this.environment = environment;
    this.beans = beans;
  }

  /** Extracts a method argument from a message. */
  private interface Argument {
    Object of(Message message) throws Exception;
  }

  /** A listener method and its consumer for one topic. */
  final class Listener {
    private final Object bean;
    private final Method method;
    private final String topic;
    private final String channel;
    private final NsqListener listener;
    private final List<Argument> arguments = new ArrayList<>();
    private volatile Consumer consumer; // null before the first start

    private Listener(Object bean, Method method, NsqListener listener, String topic) {
      this.bean = bean;
      this.method = AopUtils.selectInvocableMethod(method, bean.getClass());
      this.topic = environment.resolveRequiredPlaceholders(topic);
      this.channel = environment.resolveRequiredPlaceholders(listener.channel());
      this.listener = listener;
      for (Parameter parameter : method.getParameters()) {
        arguments.add(argument(parameter));
      }
      ReflectionUtils.makeAccessible(this.method);
    }

    private Argument argument(Parameter parameter) {
      Type type = parameter.getParameterizedType();
      if (listener.batch()) {
        if (parameter.getType() != List.class
            || !(type instanceof ParameterizedType list)
            || parameter.isAnnotationPresent(Header.class)) {
          throw new IllegalStateException(
              "a method with @NsqListener(batch = true) must take lists of bodies or messages: "
                  + method);
        }
        type = list.getActualTypeArguments()[0];
      }
      if (parameter.isAnnotationPresent(PartitionKey.class)) {
        if (type != String.class) {
          throw new IllegalStateException("a @PartitionKey must be a String: " + method);
        }
        return Message::partitionKey;
      }
      if (parameter.isAnnotationPresent(Headers.class)) {
        return Message::headers;
      }
      Header header = AnnotatedElementUtils.findMergedAnnotation(parameter, Header.class);
      if (header != null) {
        String name = header.name().isEmpty() ? parameter.getName() : header.name();
        return message -> header(message, name, header.required());
      }
      return body(type);
    }

    private static String header(Message message, String name, boolean isRequired) {
      String value = message.headers().get(name);
      if (value == null && isRequired) {
        throw new NotRetryableException("the message has no " + name + " header");
      }
      return value;
    }

    private Argument body(Type type) {
      if (type == Message.class) {
        return message -> message;
      }
      if (type == String.class) {
        return Message::text;
      }
      return type == byte[].class ? Message::body : message -> read(message, type);
    }

    /** Deserializes the body. An unreadable message is not retried, because it would fail again. */
    private Object read(Message message, Type type) {
      try {
        return beans.getBean(NsqConverter.class).read(message.body(), type);
      } catch (Exception e) {
        throw new NotRetryableException("cannot deserialize " + type.getTypeName() + ": " + e, e);
      }
    }

    String topic() {
      return topic;
    }

    String channel() {
      return channel;
    }

    Consumer.Stats stats() {
      Consumer started = consumer;
      return started == null ? new Consumer.Stats(0, 0, 0, 0, 0) : started.stats();
    }

    private void start() {
      ClientSettings own = beans.getBean(ClientSettings.class);
      for (String option : listener.settings()) {
        String[] pair = environment.resolveRequiredPlaceholders(option).split("=", 2);
        own = NsqProperties.with(own, pair[0].trim(), pair[pair.length - 1].trim());
      }
      NsqProperties properties = beans.getBean(NsqProperties.class);
      Consumer.Builder builder =
          Consumer.of(topic, channel)
              .lookup(properties.lookups())
              .brokers(properties.brokerAddresses())
              .settings(own);
      consumer =
          listener.batch() ? builder.startBatches(this::handle) : builder.start(this::handle);
    }

    private Void close() {
      if (consumer != null) {
        consumer.close();
      }
      return null;
    }

    private void handle(Message message) throws Exception {
      Object[] values = new Object[arguments.size()];
      for (int i = 0; i < values.length; i++) {
        values[i] = arguments.get(i).of(message);
      }
      call(values, List.of(message));
    }

    /** Handles a batch, skipping unreadable messages so that the others need not be redelivered. */
    private void handle(List<Message> messages) throws Exception {
      List<List<Object>> values = new ArrayList<>();
      arguments.forEach(each -> values.add(new ArrayList<>()));
      List<Message> readable = new ArrayList<>();
      for (Message message : messages) {
        try {
          List<Object> own = new ArrayList<>();
          for (Argument argument : arguments) {
            own.add(argument.of(message));
          }
          for (int i = 0; i < own.size(); i++) {
            values.get(i).add(own.get(i));
          }
          readable.add(message);
        } catch (NotRetryableException e) {
          message.deadLetter(e.getMessage());
        }
      }
      if (!readable.isEmpty()) {
        call(values.toArray(), readable);
      }
    }

    private void call(Object[] values, List<Message> messages) throws Exception {
      try {
        if (method.invoke(bean, values) instanceof CompletionStage<?> work) {
          messages.forEach(message -> message.finishAfter(work));
        }
      } catch (InvocationTargetException e) {
        ReflectionUtils.rethrowException(e.getTargetException());
      }
    }
  }

  /** All listeners, including those of lazy beans. */
  List<Listener> all() {
    if (!isComplete) {
      isComplete = true;
      ofBeans().keySet().forEach(beans::getBean); // a lazy bean might otherwise never be created
    }
    return listeners;
  }

  /** The listeners' channels by topic, as far as they can be determined from bean types. */
  Map<String, Set<String>> channels() {
    Map<String, Set<String>> channels = new TreeMap<>();
    Stream.concat(
            ofBeans().values().stream().flatMap(Collection::stream),
            listeners.stream().map(each -> each.listener))
        .forEach(
            each -> {
              String channel = environment.resolveRequiredPlaceholders(each.channel());
              for (String topic : each.topic()) {
                channels
                    .computeIfAbsent(
                        environment.resolveRequiredPlaceholders(topic), any -> new TreeSet<>())
                    .add(channel);
              }
            });
    return channels;
  }

  /** Listener annotations by bean name. The beans need not exist yet. */
  private Map<String, Collection<NsqListener>> ofBeans() {
    Map<String, Collection<NsqListener>> found = new LinkedHashMap<>();
    for (String name : beans.getBeanNamesForType(Object.class, false, false)) {
      Class<?> type = beans.getType(name, false);
      if (type != null && !methods(type).isEmpty()) {
        found.put(name, methods(type).values());
      }
    }
    return found;
  }

  private static Map<Method, NsqListener> methods(Class<?> type) {
    return AnnotationUtils.isCandidateClass(type, NsqListener.class)
        ? MethodIntrospector.selectMethods(
            type,
            (MethodIntrospector.MetadataLookup<NsqListener>)
                method -> AnnotatedElementUtils.findMergedAnnotation(method, NsqListener.class))
        : Map.of();
  }

  @Override
  public Object postProcessAfterInitialization(Object bean, String name) {
    methods(AopUtils.getTargetClass(bean))
        .forEach(
            (method, annotation) -> {
              for (String topic : annotation.topic()) {
                add(new Listener(bean, method, annotation, topic));
              }
            });
    if (bean instanceof Producer) {
      beans.getBean(NsqTopics.class).declare(); // before it can be used to publish
    }
    return bean;
  }

  private void add(Listener listener) {
    listeners.add(listener);
    if (isRunning) {
      listener.start();
    }
  }

  @Override
  public void start() {
    List<Listener> found = all();
    isRunning = true;
    found.forEach(Listener::start);
  }

  /** Stops all consumers concurrently and waits for running handlers to complete. */
  @Override
  public void stop() {
    ExecutorService closing = Executors.newCachedThreadPool();
    try {
      closing.invokeAll(listeners.stream().<Callable<Void>>map(each -> each::close).toList());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt(); // the caller wants to stop immediately
    } finally {
      closing.shutdownNow();
      isRunning = false;
    }
  }

  @Override
  public boolean isRunning() {
    return isRunning;
  }
}
