package io.sluicemq.broker.flow;

import io.sluicemq.base.Allowance;
import java.util.List;

/** Decides from limits and usage, independently of the gate, whether a producer should be blocked. */
public final class GateView {

    private GateView() {}

    /** The size at which the account is full, or {@link Allowance#UNLIMITED}. */
    public static long mostBytes(AddressLimits limits) {
        return switch (limits.policy()) {
            case BLOCK, DROP, FAIL, RING -> limit(limits.maxBytes());
            case PAGE -> limit(limits.pageLimitBytes());
        };
    }

    public static long mostMessages(AddressLimits limits) {
        return limits.policy() == FullPolicy.PAGE ? Allowance.UNLIMITED : limit(limits.maxMessages());
    }

    private static long limit(long configured) {
        return configured == AddressLimits.NONE ? Allowance.UNLIMITED : configured;
    }

    public static boolean isInternal(Ticket ticket) {
        return ticket.internal();
    }

    /**
     * Returns why the first ticket must wait, or null if it should have been served.
     *
     * @param drained whether no ready message is left for consumers to take
     */
    public static String reason(Account account, List<Ticket> tickets, boolean drained) {
        Ticket first = tickets.getFirst();
        AddressLimits limits = account.limits();
        if (limits.policy() == FullPolicy.RING) {
            return null;
        }
        long bytes = mostBytes(limits);
        long messages = mostMessages(limits);
        if (isTooMuch(account.usedBytes(), first.firstBytes(), bytes)
                || isTooMuch(account.usedMessages(), first.firstMessages(), messages)) {
            return "it does not fit";
        }
        boolean belowMark = isBelowMark(account.usedBytes(), bytes, limits.lowWaterPercent())
                && isBelowMark(account.usedMessages(), messages, limits.lowWaterPercent());
        return first.internal() || belowMark || drained ? null : "usage is above the resume threshold";
    }

    private static boolean isTooMuch(long used, long more, long limit) {
        return limit != Allowance.UNLIMITED && used + more > limit;
    }

    private static boolean isBelowMark(long used, long limit, int percent) {
        return limit == Allowance.UNLIMITED || used * 100 <= limit * percent - 100;
    }
}
