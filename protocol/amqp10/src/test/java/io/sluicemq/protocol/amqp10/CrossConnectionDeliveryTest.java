package io.sluicemq.protocol.amqp10;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.testkit.ManualLoopGroup;
import java.lang.reflect.Proxy;
import org.junit.jupiter.api.Test;

class CrossConnectionDeliveryTest {

    @Test
    void shouldExposeOriginalDeliveryToTransactions() {
        Delivery own = (Delivery) Proxy.newProxyInstance(
                Delivery.class.getClassLoader(), new Class<?>[] {Delivery.class},
                (proxy, method, arguments) -> method.getName().equals("origin") ? proxy : null);
        ManualLoopGroup loops = new ManualLoopGroup(2);
        assertThat(new CrossConnectionDelivery(loops.get(0), loops.get(1), own, () -> null).origin()).isSameAs(own);
    }
}
