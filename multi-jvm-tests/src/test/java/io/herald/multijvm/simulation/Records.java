package io.herald.multijvm.simulation;

import java.lang.reflect.Constructor;
import java.lang.reflect.RecordComponent;
import java.util.ArrayList;
import java.util.List;

/** Changes settings in ways that no flag allows, such as to a simulated disk or a tiny size. */
public final class Records {
  private Records() {}

  /** A copy of a record with one component replaced. */
  @SuppressWarnings("unchecked") // the constructor is that of the same record
  public static <R extends Record> R with(R record, String component, Object value) {
    try {
      List<Class<?>> types = new ArrayList<>();
      List<Object> values = new ArrayList<>();
      for (RecordComponent each : record.getClass().getRecordComponents()) {
        types.add(each.getType());
        values.add(each.getName().equals(component) ? value : each.getAccessor().invoke(record));
      }
      Constructor<?> all = record.getClass().getConstructor(types.toArray(Class<?>[]::new));
      return (R) all.newInstance(values.toArray());
    } catch (ReflectiveOperationException unexpected) {
      throw new IllegalStateException(unexpected);
    }
  }
}
