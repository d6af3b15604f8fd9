package io.herald.tools;

import io.herald.tools.pipe.Input;
import io.herald.tools.pipe.Output;
import io.herald.tools.pipe.Step;
import io.herald.tools.sink.ElasticsearchOutput;
import io.herald.tools.sink.FileOutput;
import io.herald.tools.sink.HttpOutput;
import io.herald.tools.sink.KafkaOutput;
import io.herald.tools.sink.MetricsOutput;
import io.herald.tools.sink.NullOutput;
import io.herald.tools.sink.StdoutOutput;
import io.herald.tools.sink.SyslogOutput;
import io.herald.tools.sink.TarOutput;
import io.herald.tools.sink.TopicOutput;
import io.herald.tools.source.FilesInput;
import io.herald.tools.source.StdinInput;
import io.herald.tools.source.SyslogInput;
import io.herald.tools.source.TopicInput;
import io.herald.tools.step.AddStep;
import io.herald.tools.step.CodingSteps.DecodeStep;
import io.herald.tools.step.CodingSteps.EncodeStep;
import io.herald.tools.step.FieldSteps.DropStep;
import io.herald.tools.step.FieldSteps.KeepStep;
import io.herald.tools.step.FilterStep;
import io.herald.tools.step.LimitStep;
import io.herald.tools.step.SampleStep;
import io.herald.tools.step.TopicStep;
import java.util.List;
import java.util.function.Supplier;

/**
 * All inputs, steps and outputs of pipes. Each is a picocli command with its own options and help.
 */
final class PipeParts {
  /** As many as nsqd sends to one connection: outputs that store large batches need them. */
  private static final int PIPE_IN_FLIGHT = 2500;

  static final List<Supplier<Input>> INPUTS =
      List.of(
          () -> new TopicInput("pipe").maxInFlight(PIPE_IN_FLIGHT),
          FilesInput::new,
          StdinInput::new,
          SyslogInput::new);

  static final List<Supplier<Step>> STEPS =
      List.of(
          FilterStep::new,
          KeepStep::new,
          DropStep::new,
          SampleStep::new,
          LimitStep::new,
          TopicStep::new,
          AddStep::new,
          DecodeStep::new,
          EncodeStep::new);

  static final List<Supplier<Output>> OUTPUTS =
      List.of(
          StdoutOutput::new,
          FileOutput::new,
          () -> new HttpOutput("herald"),
          TopicOutput::new,
          TarOutput::new,
          KafkaOutput::new,
          ElasticsearchOutput::new,
          SyslogOutput::new,
          MetricsOutput::new,
          NullOutput::new);

  private PipeParts() {}
}
