package io.sluicemq.testkit;

import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * Marks a fixture or test that runs cluster nodes in the test's JVM. Every test class that uses it waits for a
 * {@linkplain HeavyTestLimiter slot}, because nodes that are short of CPU time lose their leader.
 */
@Target(ElementType.TYPE)
@Retention(RetentionPolicy.CLASS)
public @interface RunsElections {}
