package io.sluicemq.standby;

import java.io.IOException;

/** A standby cannot use its directory until an operator acts. Nothing was overwritten. */
final class StandbyRefusedException extends IOException {
    private static final long serialVersionUID = 1;

    StandbyRefusedException(String message) {
        super(message);
    }
}
