package io.sluicemq.server.embedded;

import io.sluicemq.broker.settings.AddressFullPolicy;
import io.sluicemq.server.AddressOptions;
import java.time.Duration;

/**
 * One {@code address-settings} entry: limits and dead-letter settings for the addresses that match a pattern.
 * Immutable; each method returns a copy. The broker validates the values when it applies the entry.
 *
 * <pre>{@code
 * AddressConfig.match("orders.#").maxSizeBytes(10 << 20).fullPolicy(FullPolicy.BLOCK)
 * }</pre>
 */
public final class AddressConfig {

    /** The action taken when a message arrives at a full address. */
    public enum FullPolicy {
        /** Block the producer until capacity is available. */
        BLOCK,
        /** Page the message out to disk; the limit applies to memory only. */
        PAGE,
        /** Drop the message but confirm it to the producer. */
        DROP,
        /** Reject the message. */
        FAIL,
        /** Drop the oldest messages to admit the new one. */
        RING
    }

    private final AddressOptions options;

    private AddressConfig(AddressOptions options) {
        this.options = options;
    }

    AddressOptions options() {
        return options;
    }

    /**
     * Returns an entry that sets nothing yet.
     *
     * @param pattern dot-separated words; {@code *} matches one word, {@code #} zero or more
     */
    public static AddressConfig match(String pattern) {
        return new AddressConfig(AddressOptions.match(pattern));
    }

    /** Limits the total message size; with {@link FullPolicy#PAGE}, the size in memory. */
    public AddressConfig maxSizeBytes(long bytes) {
        return new AddressConfig(options.maxSizeBytes(bytes));
    }

    /** Limits the message count; with {@link FullPolicy#PAGE}, the count in memory. */
    public AddressConfig maxSizeMessages(long messages) {
        return new AddressConfig(options.maxSizeMessages(messages));
    }

    /** Sets the action taken when an address reaches one of its limits. */
    public AddressConfig fullPolicy(FullPolicy policy) {
        return new AddressConfig(options.fullPolicy(switch (policy) {
            case BLOCK -> AddressFullPolicy.BLOCK;
            case PAGE -> AddressFullPolicy.PAGE;
            case DROP -> AddressFullPolicy.DROP;
            case FAIL -> AddressFullPolicy.FAIL;
            case RING -> AddressFullPolicy.RING;
        }));
    }

    /** Limits the total message size in memory and on disk. */
    public AddressConfig pageLimitBytes(long bytes) {
        return new AddressConfig(options.pageLimitBytes(bytes));
    }

    /** Rejects a publish that has been blocked for this long. At least one second. */
    public AddressConfig blockTimeout(Duration timeout) {
        return new AddressConfig(options.blockTimeout(timeout));
    }

    /** Limits deliveries per message. */
    public AddressConfig maxDeliveryAttempts(int attempts) {
        return new AddressConfig(options.maxDeliveryAttempts(attempts));
    }

    /** Delays the redelivery of a message after its first failed delivery; zero redelivers immediately. */
    public AddressConfig redeliveryDelay(Duration delay) {
        return new AddressConfig(options.redeliveryDelay(delay));
    }

    /** Sets the queue, created on demand, for messages that are rejected or exceed their delivery attempts. */
    public AddressConfig deadLetterAddress(String queue) {
        return new AddressConfig(options.deadLetterAddress(queue));
    }

    /** Sets the queue, created on demand, for expired messages. */
    public AddressConfig expiryAddress(String queue) {
        return new AddressConfig(options.expiryAddress(queue));
    }

    /** Sets the slow-consumer policy of matching queues, and the thresholds that {@code config} has. */
    public AddressConfig slowConsumer(SlowConsumerConfig config) {
        return new AddressConfig(options.slowConsumer(config.options()));
    }

    /**
     * Sets any key of the entry except {@code match}. The last call for an option applies:
     * {@code maxSizeMessages(5).set("max-size-messages", "9")} allows nine messages.
     *
     * @param key a path within the entry, such as {@code max-publish-rate} or {@code slow-consumer.check-period}
     * @param value the text of one value, such as {@code 30s}, or YAML for a whole section
     */
    public AddressConfig set(String key, String value) {
        return new AddressConfig(options.set(key, value));
    }
}
