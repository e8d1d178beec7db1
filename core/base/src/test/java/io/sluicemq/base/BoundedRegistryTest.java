package io.sluicemq.base;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;

class BoundedRegistryTest {

    @Test
    void shouldCountALongNameAsSeveralAndReuseItsEvictedValue() {
        BoundedRegistry<AtomicBoolean> registry =
                new BoundedRegistry<>(4, _ -> new AtomicBoolean(), AtomicBoolean::get);
        String name = "x".repeat(1024);
        AtomicBoolean idle = registry.tryRegister(name);
        assertThat(registry.tryRegister("short")).isNull();

        idle.set(true);
        registry.tryRegister("short").set(true);

        assertThat(registry.get(name)).isNull();
        assertThat(registry.tryRegister(name)).isSameAs(idle);
    }
}
