package io.sluicemq.server;

import io.sluicemq.base.option.InvalidValue;
import io.sluicemq.base.option.Option;
import io.sluicemq.base.option.Place;
import io.sluicemq.base.option.Problem;
import io.sluicemq.base.option.Settings;
import io.sluicemq.broker.flow.FullPolicy;
import io.sluicemq.server.config.AddressesSection;
import io.sluicemq.server.config.AddressesSection.UncooperativeProducers;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * One {@code address-settings} entry: limits and dead-letter settings for the addresses that match a pattern.
 * Immutable; each method returns a copy. Values are validated when the setting is applied.
 *
 * <pre>{@code
 * AddressSetting.match("orders.#").maxSizeBytes(10 << 20).fullPolicy(AddressFullPolicy.BLOCK)
 * }</pre>
 */
public final class AddressSetting {

    private final String match;
    private final List<Given<?>> given;
    /** Null if not set. */
    private final ConsumerSetting consumer;

    private record Given<T>(Option<T> option, T value) {}

    private AddressSetting(String match, List<Given<?>> given, ConsumerSetting consumer) {
        this.match = match;
        this.given = given;
        this.consumer = consumer;
    }

    /** @param pattern dot-separated words; {@code *} matches one word, {@code #} zero or more */
    public static AddressSetting match(String pattern) {
        return new AddressSetting(pattern, List.of(), null);
    }

    /** Limits the total message size; with {@link FullPolicy#PAGE}, the size in memory. */
    public AddressSetting maxSizeBytes(long bytes) {
        return with(AddressesSection.MAX_SIZE_BYTES, bytes);
    }

    /** Limits the message count; with {@link FullPolicy#PAGE}, the count in memory. */
    public AddressSetting maxMessages(long messages) {
        return with(AddressesSection.MAX_MESSAGES, messages);
    }

    public AddressSetting fullPolicy(FullPolicy policy) {
        return with(AddressesSection.ADDRESS_FULL_POLICY, policy);
    }

    /** Blocked producers resume when usage falls to this percentage of the limit. */
    public AddressSetting lowWaterPercent(int percent) {
        return with(AddressesSection.LOW_WATER, percent);
    }

    /** Limits the total message size in memory and on disk. */
    public AddressSetting pageLimitBytes(long bytes) {
        return with(AddressesSection.PAGE_LIMIT_BYTES, bytes);
    }

    /** Rejects a publish that has been blocked for this long. At least one second. */
    public AddressSetting holdLimit(Duration limit) {
        return with(AddressesSection.HOLD_LIMIT, limit);
    }

    public AddressSetting uncooperativeProducers(UncooperativeProducers what) {
        return with(AddressesSection.UNCOOPERATIVE_PRODUCERS, what);
    }

    /** Limits deliveries per message. Like the next two, applies to queues created by AMQP 1.0 clients. */
    public AddressSetting maxDeliveryAttempts(int attempts) {
        return with(AddressesSection.MAX_DELIVERY_ATTEMPTS, attempts);
    }

    /** Sets the queue, created on demand, for messages that are rejected or exceed their delivery attempts. */
    public AddressSetting deadLetterAddress(String queue) {
        return with(AddressesSection.DEAD_LETTER_ADDRESS, queue);
    }

    /** Sets the queue, created on demand, for expired messages. */
    public AddressSetting expiryAddress(String queue) {
        return with(AddressesSection.EXPIRY_ADDRESS, queue);
    }

    /** Sets the slow-consumer thresholds and policy of matching queues. */
    public AddressSetting consumer(ConsumerSetting setting) {
        return new AddressSetting(match, given, setting);
    }

    private <T> AddressSetting with(Option<T> option, T value) {
        List<Given<?>> more = new ArrayList<>(given);
        more.add(new Given<>(option, value));
        return new AddressSetting(match, List.copyOf(more), consumer);
    }

    void addTo(Settings settings, Place place, List<Problem> problems) {
        if (settings.list(AddressesSection.ADDRESS_SETTINGS).stream()
                .anyMatch(other -> other.find(AddressesSection.MATCH).equals(Optional.ofNullable(match)))) {
            problems.add(Problem.of(place, AddressesSection.ADDRESS_SETTINGS.key(),
                    AddressesSection.ADDRESS_SETTINGS.key() + " contains '" + match + "' twice"));
        }
        Settings section = settings.add(AddressesSection.ADDRESS_SETTINGS, place);
        put(section, new Given<>(AddressesSection.MATCH, match), place, problems);
        for (Given<?> each : given) {
            put(section, each, place, problems);
        }
        if (consumer != null) {
            consumer.addTo(section, place, problems);
        }
    }

    private <T> void put(Settings section, Given<T> each, Place place, List<Problem> problems) {
        try {
            section.set(each.option(), each.value(), place);
        } catch (InvalidValue e) {
            problems.add(Problem.invalidValue(place, each.option().key() + " of '" + match + "'", each.option(),
                    String.valueOf(each.value()), e.expected()));
        }
    }
}
