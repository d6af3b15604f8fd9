package io.herald.multijvm.harness;

import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;

/**
 * Marks a long test class that leaves the CPU idle for most of its time. CI runs these one after
 * another, beside a class with {@link StartsCluster} and one other class. The order puts them
 * before the clusters, because JUnit's two threads take classes from opposite ends of the list.
 */
@Target(ElementType.TYPE)
@Retention(RetentionPolicy.RUNTIME)
@Tag("waits")
@Order(0)
public @interface MostlyWaits {}
