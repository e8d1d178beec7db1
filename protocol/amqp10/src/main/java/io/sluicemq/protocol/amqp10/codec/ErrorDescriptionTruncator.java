package io.sluicemq.protocol.amqp10.codec;

import org.apache.qpid.protonj2.types.messaging.Rejected;
import org.apache.qpid.protonj2.types.transport.Close;
import org.apache.qpid.protonj2.types.transport.Detach;
import org.apache.qpid.protonj2.types.transport.Disposition;
import org.apache.qpid.protonj2.types.transport.End;
import org.apache.qpid.protonj2.types.transport.ErrorCondition;
import org.apache.qpid.protonj2.types.transport.Performative;
import org.jspecify.annotations.Nullable;

/** Truncates error descriptions so that a performative fits into the smallest permitted frame size. */
public final class ErrorDescriptionTruncator {

    private static final int MAX_DESCRIPTION_CHARS = 80;

    private ErrorDescriptionTruncator() {}

    /** Returns a truncated copy, or null if this kind of performative carries no error. */
    public static @Nullable Performative truncate(Performative performative) {
        return switch (performative) {
            case Close close -> new Close().setError(truncateError(close.getError()));
            case End end -> new End().setError(truncateError(end.getError()));
            case Detach detach -> new Detach()
                    .setHandle(detach.getHandle())
                    .setClosed(detach.getClosed())
                    .setError(truncateError(detach.getError()));
            case Disposition disposition when disposition.getState() instanceof Rejected rejected ->
                disposition.copy().setState(new Rejected().setError(truncateError(rejected.getError())));
            default -> null;
        };
    }

    private static @Nullable ErrorCondition truncateError(@Nullable ErrorCondition error) {
        if (error == null) {
            return null;
        }
        String description = error.getDescription();
        if (description != null && description.length() > MAX_DESCRIPTION_CHARS) {
            description = description.substring(0, MAX_DESCRIPTION_CHARS) + '…';
        }
        return new ErrorCondition(error.getCondition(), description);
    }
}
