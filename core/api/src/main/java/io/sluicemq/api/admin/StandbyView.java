package io.sluicemq.api.admin;

import java.util.OptionalLong;

/**
 * A source's view of its standby.
 *
 * @param recoveryPointAgeMillis the age of the newest copy that a standby has reported to this process, if any has
 * @param incomplete whether a standby has reported that it has no copy that can be promoted; there is then no age
 * @param fenced whether the source has stopped serving clients
 * @param superseded whether it has done so because the other site was promoted
 * @param configurationDifferences the keys in which a standby's configuration differs; empty if there are none
 */
public record StandbyView(OptionalLong recoveryPointAgeMillis, boolean incomplete, boolean fenced, boolean superseded,
        String configurationDifferences) {

    /** The source and the standby both export this metric. */
    public static final String METRIC = "sluicemq_standby_recovery_point_age_seconds";

    /** Both export this one too. */
    public static final String INCOMPLETE_METRIC = "sluicemq_standby_incomplete";
}
