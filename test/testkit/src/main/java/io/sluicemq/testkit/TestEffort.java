package io.sluicemq.testkit;

import net.jqwik.api.lifecycle.AroundPropertyHook;
import net.jqwik.api.lifecycle.PropagationMode;
import net.jqwik.api.lifecycle.PropertyExecutionResult;
import net.jqwik.api.lifecycle.PropertyExecutor;
import net.jqwik.api.lifecycle.PropertyLifecycleContext;

/**
 * Multiplies the tries of every property that declares a number by the build property {@code test.effort}, which is 1
 * by default. At that default, the seed is fixed, so that the result of a build depends only on the code. A higher
 * effort explores new inputs with random seeds. jqwik loads this hook as a service in every module that depends on
 * the test kit.
 */
public final class TestEffort implements AroundPropertyHook {

    private static final String DEFAULT_SEED = "1";

    @Override
    public PropagationMode propagateTo() {
        return PropagationMode.ALL_DESCENDANTS;
    }

    @Override
    public PropertyExecutionResult aroundProperty(PropertyLifecycleContext context, PropertyExecutor property)
            throws Throwable {
        int effort = Integer.getInteger("test.effort", 1);
        if (effort == 1 && context.attributes().seed().isEmpty()) {
            context.attributes().setSeed(DEFAULT_SEED);
        }
        // An example is a property with one try.
        context.attributes().tries()
                .filter(tries -> tries > 1)
                .ifPresent(tries -> context.attributes().setTries(tries * effort));
        return property.execute();
    }
}
