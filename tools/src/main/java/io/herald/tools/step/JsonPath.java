package io.herald.tools.step;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;

/**
 * A field of a JSON object: {@code level}, or {@code http.status} for a nested field. Also finds
 * fields whose names contain dots.
 *
 * @param name as the user writes it
 */
public record JsonPath(String name) {
  private record Place(ObjectNode parent, String field) {}

  /** The field's value; null if it is missing, or if {@code root} is null. */
  public JsonNode find(ObjectNode root) {
    Place place = root == null ? null : place(root, name);
    return place == null ? null : place.parent().get(place.field());
  }

  /** Its value as text: strings without quotes, objects as JSON; or null. */
  public String text(ObjectNode root) {
    JsonNode found = find(root);
    if (found == null || found.isNull()) {
      return null;
    }
    return found.isValueNode() ? found.asText() : found.toString();
  }

  /**
   * Removes every field that the name can refer to: nested fields, keys with dots, and fields in
   * each element of an array along the path.
   */
  void remove(ObjectNode root) {
    remove(root, name);
  }

  private static void remove(JsonNode node, String rest) {
    if (node.isArray()) {
      node.forEach(element -> remove(element, rest));
    } else if (node instanceof ObjectNode object) {
      String below = rest + ".";
      object.properties().removeIf(f -> f.getKey().equals(rest) || f.getKey().startsWith(below));
      for (int dot = rest.indexOf('.'); dot >= 0; dot = rest.indexOf('.', dot + 1)) {
        remove(object.path(rest.substring(0, dot)), rest.substring(dot + 1));
      }
    }
  }

  /** Copies the field to the same path in another object. */
  void copy(ObjectNode from, ObjectNode to) {
    isCopied(from, to, name);
  }

  private static Place place(ObjectNode object, String rest) {
    if (object.has(rest)) {
      return new Place(object, rest);
    }
    for (int dot = rest.indexOf('.'); dot >= 0; dot = rest.indexOf('.', dot + 1)) {
      if (object.get(rest.substring(0, dot)) instanceof ObjectNode inner) {
        Place place = place(inner, rest.substring(dot + 1));
        if (place != null) {
          return place;
        }
      }
    }
    return null;
  }

  private static boolean isCopied(ObjectNode from, ObjectNode to, String rest) {
    if (from.has(rest)) {
      to.set(rest, from.get(rest));
      return true;
    }
    for (int dot = rest.indexOf('.'); dot >= 0; dot = rest.indexOf('.', dot + 1)) {
      String field = rest.substring(0, dot);
      if (from.get(field) instanceof ObjectNode inner) {
        ObjectNode target = to.get(field) instanceof ObjectNode there ? there : JsonBody.empty();
        if (isCopied(inner, target, rest.substring(dot + 1))) {
          to.set(field, target);
          return true;
        }
      }
    }
    return false;
  }
}
