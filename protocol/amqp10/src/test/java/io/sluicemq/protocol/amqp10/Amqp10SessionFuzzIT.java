package io.sluicemq.protocol.amqp10;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Tag;
import org.slf4j.LoggerFactory;

/** A few seconds of {@link Amqp10SessionFuzzer}. */
@Tag("full")
class Amqp10SessionFuzzIT {

    static {
        ((Logger) LoggerFactory.getLogger(Amqp10Connection.class)).setLevel(Level.OFF);
    }

    @Property(tries = 75)
    void shouldSurviveHostilePeers(@ForAll long seed) {
        Amqp10SessionFuzzer.run(seed);
    }
}
