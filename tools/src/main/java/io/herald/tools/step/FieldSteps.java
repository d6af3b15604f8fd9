package io.herald.tools.step;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.herald.tools.pipe.Item;
import io.herald.tools.pipe.Receipt;
import io.herald.tools.pipe.Step;
import java.util.Base64;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** Steps that select fields of JSON messages. */
public final class FieldSteps {
  private FieldSteps() {}

  abstract static class FieldStep implements Step {
    @Parameters(
        paramLabel = "FIELD",
        arity = "1..*",
        description = "Fields, separated by spaces or commas; user.email is a nested field.")
    private List<String> words;

    FieldList fields;

    abstract ObjectNode reduced(ObjectNode object);

    /** The texts after which a value that this step removes may follow. */
    abstract Stream<String> signs();

    @Override
    public void start() {
      fields = new FieldList(words);
    }

    @Override
    public Optional<Item> apply(Item item) throws RejectedException {
      return Optional.of(item.withBody(JsonBody.bytes(reduced(JsonBody.require(item)))));
    }

    @Override
    public Concealment concealment(Concealment later) {
      return line -> later.apply(concealed(line));
    }

    /** In what is not a JSON object, the end of a value is unknown, so the whole rest is cut. */
    byte[] concealed(byte[] line) {
      try {
        return apply(new Item("", "", 0, 1, line, Receipt.NONE)).orElseThrow().body();
      } catch (RejectedException | RuntimeException notAnObject) {
        String text = new String(line, ISO_8859_1);
        return signs()
            .filter(text::contains)
            .map(sign -> text.indexOf(sign) + sign.length())
            .min(Integer::compare)
            .map(end -> (text.substring(0, end) + Concealment.CUT).getBytes(ISO_8859_1))
            .orElse(line);
      }
    }
  }

  /** Keeps only some fields of JSON messages. */
  @Command(name = "keep", description = "Keep only some fields of JSON messages.")
  public static final class KeepStep extends FieldStep {
    @Override
    ObjectNode reduced(ObjectNode whole) {
      ObjectNode kept = JsonBody.empty();
      fields.pathsIn(whole).forEach(field -> field.copy(whole, kept));
      return kept;
    }

    @Override
    Stream<String> signs() {
      return Stream.of("{", "\"", "=");
    }
  }

  /** Removes fields, such as passwords, from JSON messages. */
  @Command(name = "drop", description = "Remove fields from JSON messages.")
  public static final class DropStep extends FieldStep {
    @Override
    ObjectNode reduced(ObjectNode object) {
      fields.pathsIn(object).forEach(field -> field.remove(object));
      // A dead letter quotes the message that failed, perhaps in this very step.
      if (Stream.of("topic", "channel", "attempts", "reason").allMatch(object::has)) {
        if (object.path("body").isTextual()) {
          byte[] body = object.get("body").asText().getBytes(UTF_8);
          object.put("body", new String(concealed(body), UTF_8));
        } else if (object.has("body_base64")) {
          byte[] body = Base64.getDecoder().decode(object.get("body_base64").asText());
          object.put("body_base64", concealed(body));
        }
      }
      return object;
    }

    /** The names, as far as all encodings spell them alike, and what can disguise a name. */
    @Override
    Stream<String> signs() {
      return Stream.concat(
          fields.pathsIn(null).stream()
              .map(path -> path.requiredName().replaceFirst("(?s)[^\\w .@-].*", "")),
          Stream.of("\\u00", "\0"));
    }
  }
}
