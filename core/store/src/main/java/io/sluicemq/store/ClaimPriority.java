package io.sluicemq.store;

/** Determines how much of the last segment a record may use while no spare segment follows it. */
enum ClaimPriority {

    /** A message. It must not use up the reserve before the housekeeper has found the disk full. */
    NORMAL,
    /** See {@link JournalClient#claimReserved}. */
    RESERVED,
    /** See {@link JournalClient#claimForDeletion}. */
    DELETION;

    /** Returns the bytes that a claim must leave for higher priorities. */
    long headroomBytes(int segmentBytes) {
        return switch (this) {
            case NORMAL -> segmentBytes / 4;
            case RESERVED -> segmentBytes / 32;
            case DELETION -> 0;
        };
    }
}
