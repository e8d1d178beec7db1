package io.sluicemq.broker.flow;

import io.sluicemq.base.LoopOwned;

/**
 * Combines a queue's address limits with its slow-consumer policy and keeps the account up to date. The cycle policy
 * turns the queue into a ring; the flow policy makes it block while a consumer is slow.
 */
@LoopOwned
public final class EffectiveLimits {

    private final Account account;
    private AddressLimits own;
    private ConsumerRule rule;
    /** The message limit while producers are blocked. */
    private long heldAt = ConsumerRule.NONE;
    private String heldFor;

    public EffectiveLimits(Account account) {
        this.account = account;
        this.own = account.limits();
    }

    public AddressLimits own() {
        return own;
    }

    public void own(AddressLimits limits) {
        own = limits;
        apply();
    }

    /** Replaces the slow-consumer settings (null for none) and unblocks producers. */
    public void rule(ConsumerRule next) {
        rule = next;
        heldAt = ConsumerRule.NONE;
        apply();
    }

    /** Blocks producers above the size thresholds or {@code maxMessages}. The reason describes the slow consumer. */
    public void hold(long maxMessages, String what) {
        heldAt = maxMessages;
        heldFor = what;
        apply();
    }

    public void heldFor(String what) {
        if (isHolding()) {
            heldFor = what;
            apply();
        }
    }

    public boolean isHolding() {
        return heldAt != ConsumerRule.NONE;
    }

    public void letGo() {
        if (isHolding()) {
            heldAt = ConsumerRule.NONE;
            apply();
        }
    }

    private void apply() {
        AddressLimits now = limits();
        if (isHolding()) {
            // Requests within the configured limits must wait instead of being rejected as too large.
            account.limits(now, own, heldFor);
        } else {
            account.limits(now);
        }
    }

    private AddressLimits limits() {
        if (rule != null && rule.cycles()) {
            return rule.ring(own);
        }
        if (!isHolding()) {
            return own;
        }
        boolean blocks = own.policy() == FullPolicy.BLOCK;
        long ownBytes = blocks ? own.maxBytes() : own.pageLimitBytes();
        long ownMessages = blocks ? own.maxMessages() : AddressLimits.NONE;
        return new AddressLimits(
                ConsumerRule.lower(rule.maxBytes(), ownBytes),
                ConsumerRule.lower(heldAt, ConsumerRule.lower(rule.maxMessages(), ownMessages)),
                FullPolicy.BLOCK, own.lowWaterPercent(), AddressLimits.NONE, own.holdLimitNanos(),
                own.closesChannel());
    }
}
