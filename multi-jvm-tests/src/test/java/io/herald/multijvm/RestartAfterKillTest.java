package io.herald.multijvm;

/** A node that was killed after it had flushed its cursors. */
@HeraldOnly("keeps messages in memory and loses them")
class RestartAfterKillTest extends RestartScenario {
  @Override
  void end(BrokerProcess first) throws Exception {
    new HttpProbe(first.http()).awaitStoredCursors();
    first.kill9();
  }
}
