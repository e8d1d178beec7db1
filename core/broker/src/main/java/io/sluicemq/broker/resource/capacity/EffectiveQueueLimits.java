package io.sluicemq.broker.resource.capacity;

import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.settings.AddressFullPolicy;
import io.sluicemq.broker.settings.AddressLimits;
import io.sluicemq.broker.settings.SlowConsumerSettings;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Combines a queue's address limits with its slow-consumer policy and keeps the account up to date. The cycle policy
 * turns the queue into a ring; the flow policy makes it block while a consumer is slow.
 */
@LoopOwned
public final class EffectiveQueueLimits {

    private final CapacityAccount account;
    private AddressLimits configured;
    private @Nullable AddressLimits imposed;
    private @Nullable SlowConsumerSettings rule;
    /** The message limit while producers are blocked. */
    private long blockAt = SlowConsumerSettings.NONE;
    private @Nullable String blockReason;

    public EffectiveQueueLimits(CapacityAccount account) {
        this.account = account;
        this.configured = account.limits();
    }

    public AddressLimits configured() {
        return configured;
    }

    public void configured(AddressLimits limits) {
        configured = limits;
        apply();
    }

    /** Sets the limits that apply instead of the configured ones, or null for none. */
    public void imposed(@Nullable AddressLimits limits) {
        if (!Objects.equals(imposed, limits)) {
            imposed = limits;
            apply();
        }
    }

    private AddressLimits base() {
        return imposed == null ? configured : imposed;
    }

    /** Replaces the slow-consumer settings (null for none) and unblocks producers. */
    public void rule(@Nullable SlowConsumerSettings next) {
        rule = next;
        blockAt = SlowConsumerSettings.NONE;
        apply();
    }

    /** Blocks producers above the size thresholds or {@code maxMessages}. The reason describes the slow consumer. */
    public void block(long maxMessages, String reason) {
        blockAt = maxMessages;
        blockReason = reason;
        apply();
    }

    public void blockReason(String reason) {
        if (isBlocking()) {
            blockReason = reason;
            apply();
        }
    }

    public boolean isBlocking() {
        return blockAt != SlowConsumerSettings.NONE;
    }

    public void unblock() {
        if (isBlocking()) {
            blockAt = SlowConsumerSettings.NONE;
            apply();
        }
    }

    private void apply() {
        AddressLimits now = limits();
        if (isBlocking()) {
            // Requests within the configured limits must wait instead of being rejected as too large.
            account.limits(now, base(), blockReason);
        } else {
            account.limits(now);
        }
    }

    private AddressLimits limits() {
        AddressLimits base = base();
        if (rule != null && rule.cycles()) {
            return rule.ringLimits(base);
        }
        if (rule == null || !isBlocking()) {
            return base;
        }
        boolean blocks = base.policy() == AddressFullPolicy.BLOCK;
        long ownBytes = blocks ? base.maxBytes() : base.pageLimitBytes();
        long ownMessages = blocks ? base.maxMessages() : AddressLimits.NONE;
        return new AddressLimits(
                SlowConsumerSettings.lower(rule.maxBytes(), ownBytes),
                SlowConsumerSettings.lower(blockAt, SlowConsumerSettings.lower(rule.maxMessages(), ownMessages)),
                AddressFullPolicy.BLOCK, base.resumeThresholdPercent(), AddressLimits.NONE,
                base.blockTimeoutNanos(),
                base.uncooperativeProducers());
    }
}
