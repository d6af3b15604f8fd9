package io.herald.tools.step;

import io.herald.tools.pipe.Item;
import io.herald.tools.pipe.Step;
import java.nio.charset.StandardCharsets;
import java.util.Optional;
import java.util.zip.CRC32;
import picocli.CommandLine.Command;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.TypeConversionException;

/**
 * Passes a random sample of the messages. Sampling is based on the ID, so a redelivered message
 * gets the same result.
 */
@Command(name = "sample", description = "Pass only a random sample of the messages.")
public final class SampleStep implements Step {
  private static final double CRC_VALUES = 1L << 32;

  /** {@code 10%} or {@code 0.1}. */
  static final class Share implements ITypeConverter<Double> {
    @Override
    public Double convert(String text) {
      boolean isPercent = text.endsWith("%");
      String number = isPercent ? text.substring(0, text.length() - 1) : text;
      double share = Double.parseDouble(number) / (isPercent ? 100 : 1);
      if (!(share >= 0 && share <= 1)) {
        throw new TypeConversionException("must be from 0% to 100%");
      }
      return share;
    }
  }

  @Parameters(
      paramLabel = "PART",
      converter = Share.class,
      description = "Fraction to pass, such as 10%% or 0.1.")
  private double share;

  @Override
  public Optional<Item> apply(Item item) {
    CRC32 crc = new CRC32();
    crc.update(item.id().getBytes(StandardCharsets.ISO_8859_1));
    return crc.getValue() < share * CRC_VALUES ? Optional.of(item) : Optional.empty();
  }
}
