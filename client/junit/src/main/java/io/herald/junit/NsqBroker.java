package io.herald.junit;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Inherited;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * Starts a broker for the annotated test class. Methods and constructors can declare a {@link
 * TestBroker} parameter:
 *
 * <pre>{@code
 * @NsqBroker
 * class ShopTest {
 *   @Test
 *   void ordersArePublished(TestBroker broker) {
 *     try (Producer producer = Producer.to(broker.tcp())) { … }
 *   }
 * }
 * }</pre>
 *
 * <p>All test classes in a run share the broker, and all topics are emptied after each test. The
 * system property {@code nsq.lookup} is set to its address, so the Spring Boot starter finds it
 * automatically.
 */
@Documented
@Inherited
@Target(ElementType.TYPE)
@Retention(RetentionPolicy.RUNTIME)
@ExtendWith(BrokerExtension.class)
public @interface NsqBroker {}
