package io.herald.tools.step;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.herald.common.text.JsonPath;
import io.herald.tools.pipe.Item;
import io.herald.tools.pipe.Step;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** Steps that select fields of JSON messages. */
public final class FieldSteps {
  private FieldSteps() {}

  /** Keeps only some fields of JSON messages. */
  @Command(name = "keep", description = "Keep only some fields of JSON messages.")
  public static final class KeepStep implements Step {
    @Parameters(
        paramLabel = "FIELD",
        arity = "1..*",
        description =
            "Fields to keep, separated by spaces or commas; http.status is a nested field.")
    private List<String> words;

    private FieldList fields;

    @Override
    public void start() {
      fields = new FieldList(words);
    }

    @Override
    public Optional<Item> apply(Item item) throws RejectedException {
      ObjectNode whole = JsonBody.require(item);
      ObjectNode kept = JsonBody.empty();
      for (JsonPath field : fields.pathsIn(whole)) {
        field.copy(whole, kept);
      }
      return Optional.of(item.withBody(JsonBody.bytes(kept)));
    }
  }

  /** Removes fields, such as passwords, from JSON messages. */
  @Command(name = "drop", description = "Remove fields from JSON messages.")
  public static final class DropStep implements Step {
    @Parameters(
        paramLabel = "FIELD",
        arity = "1..*",
        description =
            "Fields to remove, separated by spaces or commas; user.email is a nested field.")
    private List<String> words;

    private FieldList fields;

    @Override
    public void start() {
      fields = new FieldList(words);
    }

    @Override
    public Optional<Item> apply(Item item) throws RejectedException {
      ObjectNode object = JsonBody.require(item);
      for (JsonPath field : fields.pathsIn(object)) {
        field.remove(object);
      }
      return Optional.of(item.withBody(JsonBody.bytes(object)));
    }
  }
}
