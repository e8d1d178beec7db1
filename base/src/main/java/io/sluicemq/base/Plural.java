package io.sluicemq.base;

/** Formats counts for log lines and reports. */
public final class Plural {

    private Plural() {}

    /** Returns "1 queue" or "2 queues". The noun must form its plural with "s". */
    public static String of(long count, String singular) {
        return count + " " + singular + (count == 1 ? "" : "s");
    }
}
