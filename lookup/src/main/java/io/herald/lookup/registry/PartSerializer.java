package io.herald.lookup.registry;

import akka.serialization.SerializerWithStringManifest;
import io.herald.cluster.node.NodeId;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.NotSerializableException;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.RecordComponent;
import java.lang.reflect.Type;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * Serializes a {@link ReplicatedPart} between nodes. A record is written as its components in
 * order, big-endian. {@code n x} means an int32 count followed by that many x. A node is written in
 * full the first time, and as its zero-based index after that. Maps are written in key order,
 * because replicas compare digests and equal parts must have equal bytes.
 *
 * <pre>
 *   part       horizon:int64  n topic  n producers
 *   topic      name:utf  n row  n slot  n tombstone
 *   row        name:utf  added:int64  removed:int64  retired:int64  stored:int64  layout
 *   layout     defined:int64  partitions, keyPartitions: int32  ordered, overflow: int8
 *   slot       node  version:int64  n (row:utf  n (serial:int64  stamp:int64))
 *   tombstone  node  serial:int64  stamp:int64  at:int64
 *   producers  node  version:int64  n (serial:int64  producer  lastSeen:int64  silent:int8)
 *   producer   remote, hostname, broadcast: utf  tcp, http: int32  version, zone, region: utf
 *   node       number:int32  (if new:  address:utf  incarnation:int64)
 * </pre>
 */
public final class PartSerializer extends SerializerWithStringManifest {
  private static final int IDENTIFIER = 41_600_001;
  private static final String MANIFEST = "P2";
  private static final ClassValue<RecordComponent[]> COMPONENTS =
      new ClassValue<>() {
        @Override
        protected RecordComponent[] computeValue(Class<?> type) {
          return type.getRecordComponents();
        }
      };

  @Override
  public int identifier() {
    return IDENTIFIER;
  }

  @Override
  public String manifest(Object object) {
    return MANIFEST;
  }

  @Override
  public byte[] toBinary(Object object) {
    if (!(object instanceof ReplicatedPart replicated)) {
      throw new IllegalArgumentException("not a registry part: " + object.getClass());
    }
    return bytes(replicated.part());
  }

  static byte[] bytes(RegistryPart part) {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try (DataOutputStream out = new DataOutputStream(bytes)) {
      new Writer(out, new HashMap<>()).write(part);
    } catch (IOException e) {
      throw new IllegalStateException("writing to memory failed", e);
    }
    return bytes.toByteArray();
  }

  @Override
  public Object fromBinary(byte[] bytes, String manifest) throws NotSerializableException {
    if (!manifest.equals(MANIFEST)) {
      throw new NotSerializableException("unknown registry format: " + manifest);
    }
    try {
      return ReplicatedPart.of(part(bytes));
    } catch (IOException e) {
      throw new NotSerializableException("malformed registry part: " + e.getMessage());
    }
  }

  private static RegistryPart part(byte[] bytes) throws IOException {
    try (DataInputStream in = new DataInputStream(new ByteArrayInputStream(bytes))) {
      return (RegistryPart) new Reader(in, new ArrayList<>()).read(RegistryPart.class);
    }
  }

  /** Writes one part. {@code nodes} maps the nodes written so far to their indexes. */
  private record Writer(DataOutputStream out, Map<NodeId, Integer> nodes) {

    void write(Object value) throws IOException {
      if (value instanceof Long number) {
        out.writeLong(number);
      } else if (value instanceof Integer number) {
        out.writeInt(number);
      } else if (value instanceof Boolean yes) {
        out.writeBoolean(yes);
      } else if (value instanceof String text) {
        out.writeUTF(text);
      } else if (value instanceof Map<?, ?> map) {
        out.writeInt(map.size());
        for (Map.Entry<?, ?> entry : new TreeMap<>(map).entrySet()) {
          write(entry.getKey());
          write(entry.getValue());
        }
      } else if (value instanceof NodeId node) {
        Integer known = nodes.putIfAbsent(node, nodes.size());
        out.writeInt(known == null ? nodes.size() - 1 : known);
        if (known == null) {
          components(node);
        }
      } else {
        components(value);
      }
    }

    private void components(Object value) throws IOException {
      for (RecordComponent component : COMPONENTS.get(value.getClass())) {
        try {
          write(component.getAccessor().invoke(value));
        } catch (ReflectiveOperationException impossible) {
          throw new LinkageError("not a plain record", impossible);
        }
      }
    }
  }

  /** Reads one part. {@code nodes} contains the nodes read so far, by index. */
  private record Reader(DataInputStream in, List<NodeId> nodes) {

    private Object read(Type type) throws IOException {
      if (type == long.class || type == Long.class) {
        return in.readLong();
      } else if (type == int.class) {
        return in.readInt();
      } else if (type == boolean.class) {
        return in.readBoolean();
      } else if (type == String.class) {
        return in.readUTF();
      } else if (type == NodeId.class) {
        return node();
      }
      return type instanceof ParameterizedType map ? map(map) : components((Class<?>) type);
    }

    private Map<?, ?> map(ParameterizedType type) throws IOException {
      Type[] types = type.getActualTypeArguments();
      Map<Object, Object> map = new HashMap<>();
      for (int left = in.readInt(); left > 0; left--) {
        map.put(read(types[0]), read(types[1]));
      }
      return TopicRows.frozen(map);
    }

    private Object components(Class<?> type) throws IOException {
      RecordComponent[] components = COMPONENTS.get(type);
      Object[] values = new Object[components.length];
      for (int i = 0; i < values.length; i++) {
        values[i] = read(components[i].getGenericType());
      }
      try {
        return type.getDeclaredConstructor(
                Stream.of(components).map(RecordComponent::getType).toArray(Class<?>[]::new))
            .newInstance(values);
      } catch (ReflectiveOperationException impossible) {
        throw new LinkageError("not a plain record", impossible);
      }
    }

    private NodeId node() throws IOException {
      int number = in.readInt();
      if (number < 0 || number > nodes.size()) {
        throw new IOException("invalid node number " + number + "; known nodes: " + nodes.size());
      }
      if (number == nodes.size()) {
        nodes.add(new NodeId(in.readUTF().intern(), in.readLong()));
      }
      return nodes.get(number);
    }
  }
}
