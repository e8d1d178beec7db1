package io.sluicemq.testkit;

import static org.assertj.core.api.Assertions.assertThat;

import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.lifecycle.AfterContainer;
import net.jqwik.api.lifecycle.AfterProperty;
import net.jqwik.api.lifecycle.BeforeContainer;

class TestEffortTest {

    private static String buildEffort;

    private int tries;

    @BeforeContainer
    static void raiseEffort() {
        buildEffort = System.getProperty("test.effort", "1");
        System.setProperty("test.effort", "3");
    }

    @AfterContainer
    static void restoreEffort() {
        System.setProperty("test.effort", buildEffort);
    }

    @Property(tries = 7)
    void shouldMultiplyTheDeclaredTries(@ForAll long seed) {
        tries++;
    }

    @AfterProperty
    void checkTries() {
        assertThat(tries).isEqualTo(21);
    }
}
