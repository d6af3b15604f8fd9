package io.herald.persistence.serialization;

import io.herald.persistence.serialization.Codec.VarintReader;
import io.herald.persistence.serialization.Codec.VarintWriter;
import java.lang.invoke.MethodHandle;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.MethodType;
import java.lang.reflect.Constructor;
import java.lang.reflect.Method;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.RecordComponent;
import java.lang.reflect.Type;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Function;

/**
 * Derives a record's encoding from its components, so each field is named only in its declaration.
 *
 * <pre>
 *   record          presence { component }    bit n of presence: component n follows
 *   long, int       signed varint
 *   boolean         1 | 0
 *   String          length in bytes, UTF-8
 *   enum            its name, as a String
 *   Optional        its value; only as a component
 *   List, Set       count { element }
 *   Map, SortedMap  count { key  value }
 * </pre>
 *
 * <p>A component that is 0, false or empty is not written. Components can therefore be appended to
 * a record: in older data they read as 0, false or empty.
 */
public final class RecordCodecs {
  private static final int COMPONENTS_MAX = 63;

  private final Map<Type, Codec<?>> byType = new HashMap<>();

  /** {@code given} has handwritten codecs, for non-record types and for more compact encodings. */
  public RecordCodecs(Map<Class<?>, Codec<?>> given) {
    Codec<Long> number = new Codec<>((value, out) -> out.signed(value), VarintReader::signed, 0L);
    byType.put(long.class, number);
    byType.put(Long.class, number);
    byType.put(
        int.class,
        new Codec<Integer>(
            (value, out) -> out.signed(value), in -> Math.toIntExact(in.signed()), 0));
    byType.put(
        boolean.class,
        new Codec<Boolean>((value, out) -> out.flag(value), VarintReader::flag, false));
    byType.put(
        String.class, new Codec<String>((value, out) -> out.text(value), VarintReader::text, ""));
    byType.putAll(given);
  }

  /** Throws IllegalArgumentException if the type or one of its components has no codec. */
  @SuppressWarnings("unchecked") // byType maps each type to its own codec
  public Codec<Object> of(Type type) {
    Codec<?> known = byType.get(type);
    if (known == null) {
      known = derive(type);
      byType.put(type, known);
    }
    return (Codec<Object>) known;
  }

  private Codec<?> derive(Type type) {
    if (type instanceof Class<?> declared && declared.isRecord()) {
      var record = new RecordCodec(declared, this);
      return new Codec<>(record::write, record::read, record.absent());
    }
    if (type instanceof Class<?> declared && declared.isEnum()) {
      return constants(declared);
    }
    if (type instanceof ParameterizedType generic) {
      List<Codec<Object>> parts =
          Arrays.stream(generic.getActualTypeArguments()).map(this::of).toList();
      if (generic.getRawType() == Optional.class) {
        return optional(parts.get(0));
      }
      if (generic.getRawType() == List.class) {
        return collection(parts.get(0), List::copyOf);
      }
      if (generic.getRawType() == Set.class) {
        return collection(
            parts.get(0), read -> Collections.unmodifiableSet(new LinkedHashSet<>(read)));
      }
      if (generic.getRawType() == Map.class) {
        return map(parts, Collections::unmodifiableMap);
      }
      if (generic.getRawType() == SortedMap.class) {
        return map(parts, read -> Collections.unmodifiableSortedMap(new TreeMap<>(read)));
      }
    }
    throw new IllegalArgumentException("no codec for " + type);
  }

  private static final class RecordCodec {
    private final String name;
    private final Codec<Object>[] codecs;
    private final MethodHandle[] accessors;
    private final MethodHandle constructor;

    @SuppressWarnings({"unchecked", "rawtypes"}) // arrays of generics
    RecordCodec(Class<?> type, RecordCodecs others) {
      RecordComponent[] components = type.getRecordComponents();
      if (components.length > COMPONENTS_MAX) {
        throw new IllegalArgumentException(type + " has more than 63 components");
      }
      this.name = type.getSimpleName();
      this.codecs =
          Arrays.stream(components)
              .map(component -> others.of(component.getGenericType()))
              .toArray(Codec[]::new);
      this.accessors =
          Arrays.stream(components).map(RecordCodec::accessor).toArray(MethodHandle[]::new);
      this.constructor = constructor(type, components);
    }

    private static MethodHandle accessor(RecordComponent component) {
      try {
        Method accessor = component.getAccessor();
        accessor.setAccessible(true); // the record may not be public
        return MethodHandles.lookup()
            .unreflect(accessor)
            .asType(MethodType.methodType(Object.class, Object.class));
      } catch (IllegalAccessException impossible) {
        throw new LinkageError(impossible.getMessage(), impossible);
      }
    }

    private static MethodHandle constructor(Class<?> type, RecordComponent[] components) {
      try {
        Class<?>[] types =
            Arrays.stream(components).map(RecordComponent::getType).toArray(Class<?>[]::new);
        Constructor<?> canonical = type.getDeclaredConstructor(types);
        canonical.setAccessible(true);
        return MethodHandles.lookup()
            .unreflectConstructor(canonical)
            .asSpreader(Object[].class, types.length)
            .asType(MethodType.methodType(Object.class, Object[].class));
      } catch (ReflectiveOperationException impossible) {
        throw new LinkageError(impossible.getMessage(), impossible);
      }
    }

    /** The record whose components are all 0, false or empty; null if such a record is invalid. */
    Object absent() {
      Object[] values = Arrays.stream(codecs).map(Codec::absent).toArray();
      if (Arrays.asList(values).contains(null)) {
        return null;
      }
      try {
        return make(values);
      } catch (IllegalArgumentException rejected) {
        return null;
      }
    }

    void write(Object value, VarintWriter out) {
      Object[] values = new Object[codecs.length];
      long presence = 0;
      for (int n = 0; n < values.length; n++) {
        values[n] = component(n, value);
        presence |= values[n].equals(codecs[n].absent()) ? 0 : 1L << n;
      }
      out.unsigned(presence);
      for (int n = 0; n < values.length; n++) {
        if ((presence & 1L << n) != 0) {
          codecs[n].write(values[n], out);
        }
      }
    }

    Object read(VarintReader in) {
      long presence = in.unsigned();
      if (presence >>> codecs.length != 0) {
        throw new IllegalArgumentException(
            name + " has components that this release does not support");
      }
      Object[] values = new Object[codecs.length];
      for (int n = 0; n < values.length; n++) {
        values[n] = (presence & 1L << n) != 0 ? codecs[n].read(in) : codecs[n].absent();
        if (values[n] == null) {
          throw new IllegalArgumentException(name + " lacks component " + n);
        }
      }
      return make(values);
    }

    private Object component(int n, Object value) {
      try {
        return (Object) accessors[n].invokeExact(value);
      } catch (Throwable failure) {
        throw unchecked(failure);
      }
    }

    private Object make(Object[] values) {
      try {
        return (Object) constructor.invokeExact(values);
      } catch (Throwable failure) {
        throw unchecked(failure);
      }
    }

    /** The cast is safe: record accessors and constructors throw no checked exceptions. */
    private static RuntimeException unchecked(Throwable failure) {
      if (failure instanceof Error error) {
        throw error;
      }
      return (RuntimeException) failure;
    }
  }

  private static Codec<Object> constants(Class<?> type) {
    return new Codec<>(
        (value, out) -> out.text(((Enum<?>) value).name()),
        in -> {
          String name = in.text();
          return Arrays.stream(type.getEnumConstants())
              .filter(constant -> ((Enum<?>) constant).name().equals(name))
              .findAny()
              .orElseThrow(
                  () -> new IllegalArgumentException(type.getSimpleName() + " has no " + name));
        },
        null);
  }

  /** An empty value is never written, because the record's presence bits stand for it. */
  private static Codec<Optional<Object>> optional(Codec<Object> value) {
    return new Codec<>(
        (present, out) -> value.write(present.orElseThrow(), out),
        in -> Optional.of(value.read(in)),
        Optional.empty());
  }

  private static Codec<Collection<Object>> collection(
      Codec<Object> element, Function<List<Object>, Collection<Object>> finish) {
    return new Codec<>(
        (value, out) -> {
          out.unsigned(value.size());
          value.forEach(each -> element.write(each, out));
        },
        in -> {
          List<Object> elements = new ArrayList<>();
          for (int left = in.count(1); left > 0; left--) {
            elements.add(element.read(in));
          }
          return finish.apply(elements);
        },
        finish.apply(List.of()));
  }

  private static Codec<Map<Object, Object>> map(
      List<Codec<Object>> parts, Function<Map<Object, Object>, Map<Object, Object>> finish) {
    Codec<Object> key = parts.get(0);
    Codec<Object> value = parts.get(1);
    return new Codec<>(
        (map, out) -> {
          out.unsigned(map.size());
          map.forEach(
              (each, its) -> {
                key.write(each, out);
                value.write(its, out);
              });
        },
        in -> {
          Map<Object, Object> entries = new LinkedHashMap<>();
          for (int left = in.count(2); left > 0; left--) {
            entries.put(key.read(in), value.read(in));
          }
          return finish.apply(entries);
        },
        finish.apply(Map.of()));
  }
}
