package io.herald.broker.youzan;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.config.Settings;
import io.herald.protocol.command.ClientCommand;
import io.herald.protocol.command.ClientCommand.CreateTopic;
import io.herald.protocol.command.ClientCommand.Sub;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class YouzanCommandsTest {
  @ParameterizedTest
  @ValueSource(strings = {"--auth-http-address=127.0.0.1:1", "--http-auth=token"})
  void withAuthenticationClientsCannotSeekOrAddPartitions(String flag) {
    YouzanCommands commands =
        new YouzanCommands(null, Settings.ofFlags(flag, "--http-auth-file=callers"));
    TopicName topic = new TopicName("t");
    Sub seek = new Sub(topic, new ChannelName("c"), Sub.Kind.SUB_ADVANCED, 0, "special:-1");
    for (ClientCommand command : List.of(seek, new CreateTopic(topic, 1))) {
      assertThat(commands.execute(command).toCompletableFuture())
          .failsWithin(Duration.ZERO)
          .withThrowableThat()
          .withMessageContaining("needs the admin role");
    }
  }
}
