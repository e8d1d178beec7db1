package io.sluicemq.protocol.amqp10.terminus;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.topology.SubscriptionQueueName;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.Chars;
import net.jqwik.api.constraints.StringLength;

/** The names of subscriptions' queues. */
class SubscriptionNameProperties {

    @Property
    void shouldGenerateUniqueQueueNames(
            @ForAll @Chars({':', '%', '2', '5', 'a'}) @StringLength(max = 4) String container,
            @ForAll @Chars({':', '%', '2', '5', 'a'}) @StringLength(max = 4) String name,
            @ForAll @Chars({':', '%', '2', '5', 'a'}) @StringLength(max = 4) String otherContainer,
            @ForAll @Chars({':', '%', '2', '5', 'a'}) @StringLength(max = 4) String otherName) {
        boolean same = container.equals(otherContainer) && name.equals(otherName);
        assertThat(
                SubscriptionQueueName.durable(container, name)
                        .equals(SubscriptionQueueName.durable(otherContainer, otherName)))
                .isEqualTo(same);
        assertThat(SubscriptionQueueName.durable(container, name))
                .isNotEqualTo(SubscriptionQueueName.durable(null, otherName));
    }
}
