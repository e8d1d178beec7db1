package io.sluicemq.base;

/** Formats counts for log lines and reports. */
public final class CountFormat {

    private CountFormat() {}

    /** Returns "1 queue" or "2 queues". The noun must form its plural with "s". */
    public static String format(long count, String singular) {
        return count + " " + singular + (count == 1 ? "" : "s");
    }
}
