package io.herald.tools.step;

import static io.herald.tools.pipe.PartOptions.require;

import io.herald.tools.pipe.Item;
import io.herald.tools.pipe.Step;
import io.herald.tools.step.BodyCodec.Coding;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Locale;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Steps that compress, encode or encrypt messages, and restore them. */
public final class CodingSteps {
  private CodingSteps() {}

  /** Compresses or encrypts messages, for example before they leave a site. */
  @Command(name = "encode", description = "Compress or encrypt messages.")
  public static final class EncodeStep implements Step {
    @Parameters(paramLabel = "CODING", description = "gzip, zstd, base64, or jwe to encrypt.")
    private Coding coding;

    @Option(
        names = "--keys",
        paramLabel = "FILE",
        description = "For jwe: keys as JWK, JWK set or PEM; a public key is enough.")
    private Path keys;

    @Option(
        names = "--kid",
        paramLabel = "ID",
        description = "For jwe: ID of the key to use (default: the first one).")
    private String kid;

    private BodyCodec codec;

    @Override
    public void start() throws IOException {
      codec = coding.codec(keys, kid);
    }

    @Override
    public Optional<Item> apply(Item item) throws RejectedException {
      try {
        return Optional.of(item.withBody(codec.encode(item.body())));
      } catch (IOException e) {
        throw new RejectedException("cannot be encoded: " + e.getMessage());
      }
    }

    @Override
    public Concealment concealment(Concealment later) {
      return coding == Coding.JWE ? codec::encode : later;
    }
  }

  /**
   * Decompresses or decrypts messages. Messages that cannot be decoded are rejected permanently,
   * with the reason.
   */
  @Command(name = "decode", description = "Decompress or decrypt messages.")
  public static final class DecodeStep implements Step {
    @Parameters(
        paramLabel = "CODING",
        description = "gzip, zstd, base64, or jwe for encrypted messages.")
    private Coding coding;

    @Option(
        names = "--max-bytes",
        paramLabel = "BYTES",
        defaultValue = "16MiB",
        description = "Maximum size of a decompressed message (default: ${DEFAULT-VALUE}).")
    private int bytesMax;

    @Option(
        names = "--keys",
        paramLabel = "FILE",
        description =
            "For jwe: keys as JWK, JWK set or PEM; reloaded when a message has a new key ID.")
    private Path keys;

    private BodyCodec codec;

    @Override
    public void start() throws IOException {
      require(bytesMax > 0, "decode: --max-bytes must be greater than 0");
      codec = coding.codec(keys, null);
    }

    @Override
    public Optional<Item> apply(Item item) throws RejectedException {
      try {
        return Optional.of(item.withBody(codec.decode(item.body(), bytesMax)));
      } catch (IOException e) {
        String name = coding.name().toLowerCase(Locale.ROOT);
        throw new RejectedException("cannot be decoded as " + name + ": " + e.getMessage());
      }
    }

    /** An encrypted line hides its fields already. */
    @Override
    public Concealment concealment(Concealment later) {
      return later.equals(Concealment.NONE) || coding == Coding.JWE
          ? later
          : line -> codec.encode(later.apply(codec.decode(line, bytesMax)));
    }
  }
}
