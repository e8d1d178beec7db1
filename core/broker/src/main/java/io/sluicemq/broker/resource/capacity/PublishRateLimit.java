package io.sluicemq.broker.resource.capacity;

import io.sluicemq.base.KeyOrder;
import io.sluicemq.base.Quota;
import io.sluicemq.base.RateLimiter;
import io.sluicemq.broker.settings.AddressConfigKeys;
import java.util.ArrayList;
import java.util.List;

/**
 * The rate limit that all producers of an address, a user or a virtual host share.
 *
 * @param subject a noun phrase, such as {@code queue 'orders'}
 */
public record PublishRateLimit(String subject, RateLimiter limiter) implements Comparable<PublishRateLimit> {

    public static PublishRateLimit of(String subject, RateLimiter.Rate rate) {
        RateLimiter limiter = new RateLimiter();
        limiter.setRate(rate);
        return new PublishRateLimit(subject, limiter);
    }

    public boolean isLimited() {
        return limiter.rate().isLimited();
    }

    /** Returns a noun phrase with the settings, such as {@code max-publish-rate 100 of queue 'orders'}. */
    public String describe() {
        RateLimiter.Rate rate = limiter.rate();
        List<String> settings = new ArrayList<>(2);
        if (rate.messagesPerSecond() != Quota.UNLIMITED) {
            settings.add(AddressConfigKeys.MAX_PUBLISH_RATE.key() + " " + rate.messagesPerSecond());
        }
        if (rate.bytesPerSecond() != Quota.UNLIMITED) {
            settings.add(AddressConfigKeys.MAX_PUBLISH_BYTE_RATE.key() + " " + rate.bytesPerSecond());
        }
        return String.join(" and ", settings) + " of " + subject;
    }

    @Override
    public int compareTo(PublishRateLimit other) {
        return KeyOrder.compareComponents(this, other);
    }
}
