package io.sluicemq.protocol.amqp10.terminus;

import java.util.Arrays;
import java.util.List;
import org.apache.qpid.protonj2.types.Symbol;
import org.apache.qpid.protonj2.types.messaging.Accepted;
import org.apache.qpid.protonj2.types.messaging.Modified;
import org.apache.qpid.protonj2.types.messaging.Outcome;
import org.apache.qpid.protonj2.types.messaging.Rejected;
import org.apache.qpid.protonj2.types.messaging.Released;
import org.apache.qpid.protonj2.types.messaging.Source;
import org.jspecify.annotations.Nullable;

/** Negotiates a source's outcomes (part 3, §3.5.3): the requested standard outcomes, or all four by default. */
public final class OutcomeNegotiator {

    private static final List<Symbol> ALL = List.of(
            Accepted.DESCRIPTOR_SYMBOL, Rejected.DESCRIPTOR_SYMBOL, Released.DESCRIPTOR_SYMBOL,
            Modified.DESCRIPTOR_SYMBOL);

    private OutcomeNegotiator() {}

    static void negotiate(Source requested, Source response) {
        Symbol[] listed = requested.getOutcomes() == null ? new Symbol[0] : requested.getOutcomes();
        Symbol[] known = Arrays.stream(listed).filter(ALL::contains).toArray(Symbol[]::new);
        response.setOutcomes(known.length == 0 ? ALL.toArray(Symbol[]::new) : known);
        Outcome outcome = requested.getDefaultOutcome();
        boolean offered = outcome instanceof Accepted
                || outcome instanceof Rejected
                || outcome instanceof Released
                || outcome instanceof Modified;
        response.setDefaultOutcome(offered ? outcome : Released.getInstance());
    }

    /** Returns false if a sender lists its outcomes without {@code rejected}. Most senders list none but handle all. */
    public static boolean supportsRejected(@Nullable Source source) {
        Symbol[] listed = source == null ? null : source.getOutcomes();
        return listed == null || listed.length == 0 || Arrays.asList(listed).contains(Rejected.DESCRIPTOR_SYMBOL);
    }
}
