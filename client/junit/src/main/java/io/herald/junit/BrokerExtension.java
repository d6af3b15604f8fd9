package io.herald.junit;

import java.io.IOException;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;

/** Provides the broker to test classes annotated with {@link NsqBroker}. */
final class BrokerExtension implements BeforeAllCallback, AfterEachCallback, ParameterResolver {
  /** Runs before Spring creates the application context. */
  @Override
  public void beforeAll(ExtensionContext context) {
    System.setProperty("nsq.lookup", TestBroker.shared().lookup());
  }

  /**
   * Cleans up after each test rather than before, because an application may publish during
   * startup.
   */
  @Override
  public void afterEach(ExtensionContext context) throws IOException {
    TestBroker.shared().clear();
  }

  @Override
  public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
    return parameter.getParameter().getType() == TestBroker.class;
  }

  @Override
  public Object resolveParameter(ParameterContext parameter, ExtensionContext context) {
    return TestBroker.shared();
  }
}
