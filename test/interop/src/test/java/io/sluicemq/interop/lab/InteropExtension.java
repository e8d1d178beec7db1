package io.sluicemq.interop.lab;

import io.sluicemq.harness.BrokerUnderTest;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.ConditionEvaluationResult;
import org.junit.jupiter.api.extension.ExecutionCondition;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ExtensionContext.Namespace;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;
import org.junit.platform.commons.support.AnnotationSupport;

/** Injects a new {@link InteropFixture} on a shared broker into each test, and checks for leaks afterwards. */
public final class InteropExtension implements ParameterResolver, AfterEachCallback, ExecutionCondition {

    private static final Namespace HERE = Namespace.create(InteropExtension.class);

    /** The shared broker, started once per JVM. */
    private record Shared(BrokerUnderTest broker, boolean rabbitMq) implements AutoCloseable {

        static Shared start() {
            BrokerUnderTest broker = BrokerUnderTest.at(System.getProperty("interop.uri"));
            return new Shared(broker, "RabbitMQ".equals(InteropFixture.product(broker)));
        }

        @Override
        public void close() {
            broker.close();
        }
    }

    private static Shared shared(ExtensionContext context) {
        return context.getRoot().getStore(HERE).computeIfAbsent("broker", key -> Shared.start(), Shared.class);
    }

    @Override
    public ConditionEvaluationResult evaluateExecutionCondition(ExtensionContext context) {
        return AnnotationSupport.findAnnotation(context.getElement(), DisabledOnRabbitMq.class)
                .filter(beyond -> shared(context).rabbitMq() && !Boolean.getBoolean("interop.beyond"))
                .map(beyond -> ConditionEvaluationResult.disabled("RabbitMQ: " + beyond.value()))
                .orElse(ConditionEvaluationResult.enabled("asks for nothing special"));
    }

    @Override
    public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
        return parameter.getParameter().getType() == InteropFixture.class;
    }

    @Override
    public Object resolveParameter(ParameterContext parameter, ExtensionContext context) {
        return context.getStore(HERE).computeIfAbsent("lab",
                key -> new InteropFixture(shared(context).broker(), shared(context).rabbitMq()), InteropFixture.class);
    }

    @Override
    public void afterEach(ExtensionContext context) throws Exception {
        InteropFixture lab = context.getStore(HERE).remove("lab", InteropFixture.class);
        if (lab != null) {
            lab.cleanUp();
        }
    }
}
