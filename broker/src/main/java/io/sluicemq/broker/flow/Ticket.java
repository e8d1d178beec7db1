package io.sluicemq.broker.flow;

import io.sluicemq.base.Loop;

/** A request for capacity waiting at a {@link Gate}. Immutable; compared by identity. */
public final class Ticket {

    /** The owner of a request. Called on its own loop, except for the two constant display names. */
    public interface Holder {

        /** Capacity was reserved, completing the request. The requester must release any unused part. */
        void granted(Ticket ticket, long bytes, long messages);

        /** The limits changed and the request was discarded; the requester must try again. */
        void reconsider(Ticket ticket);

        /** The connection's display name. */
        String connection();

        /** The producer's display name within its connection. */
        String producer();

        boolean waits(Ticket ticket);

        int parkedMessages();

        long parkedBytes();
    }

    private final Account account;
    private final Holder holder;
    private final Loop loop;
    private final boolean internal;
    private final long firstBytes;
    private final long firstMessages;
    private final long bytes;
    private final long messages;
    private final long sinceNanos;
    private final AddressLimits limits;

    /**
     * @param loop the requester's loop
     * @param internal whether the broker itself is the requester, which takes priority over producers
     * @param bytes the largest useful grant
     * @param sinceNanos when the oldest publish was blocked
     * @param limits the account limits that the requester observed
     */
    public Ticket(
            Account account,
            Holder holder,
            Loop loop,
            boolean internal,
            long firstBytes,
            long firstMessages,
            long bytes,
            long messages,
            long sinceNanos,
            AddressLimits limits) {
        this.account = account;
        this.holder = holder;
        this.loop = loop;
        this.internal = internal;
        this.firstBytes = firstBytes;
        this.firstMessages = firstMessages;
        this.bytes = bytes;
        this.messages = messages;
        this.sinceNanos = sinceNanos;
        this.limits = limits;
    }

    public Account account() {
        return account;
    }

    public Holder holder() {
        return holder;
    }

    public Loop loop() {
        return loop;
    }

    public long sinceNanos() {
        return sinceNanos;
    }

    AddressLimits limits() {
        return limits;
    }

    boolean internal() {
        return internal;
    }

    public long firstBytes() {
        return firstBytes;
    }

    public long firstMessages() {
        return firstMessages;
    }

    long bytes() {
        return bytes;
    }

    long messages() {
        return messages;
    }
}
