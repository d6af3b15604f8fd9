package io.herald.multijvm.harness;

import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.parallel.ResourceLock;

/**
 * Marks a test class that runs several nodes at once. Only one such class runs at a time, because
 * two clusters on two cores miss each other's deadlines.
 *
 * <p>JUnit's threads take classes from opposite ends of the list. The order puts the clusters at
 * one end, so that the other classes run beside them instead of waiting for the lock.
 */
@Target(ElementType.TYPE)
@Retention(RetentionPolicy.RUNTIME)
@ResourceLock("cluster")
@Order(1)
public @interface StartsCluster {}
