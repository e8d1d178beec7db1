package io.sluicemq.base.loan;

import static java.util.Objects.requireNonNull;

import io.sluicemq.base.resource.Holder;
import java.util.EnumMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** The part of a user's loans that outlives its connections and their names. Guarded by the {@link WorkerReserve}. */
final class UserDebts {

    private final Map<Medium, Debt> abandoned = new EnumMap<>(Medium.class);

    /** The users into whose queues it has borrowed. */
    private final Set<Holder> owners = new HashSet<>();

    /** The borrower that may use the exclusive half. */
    private @Nullable Borrower turn;

    UserDebts(WorkerReserve reserve, Holder user) {
        for (Medium medium : Medium.values()) {
            abandoned.put(medium, new Debt(reserve.of(medium), user.application("")));
        }
    }

    /** Returns the debt of the borrowers that have closed. */
    Debt abandoned(Medium medium) {
        return requireNonNull(abandoned.get(medium));
    }

    Set<Holder> owners() {
        return owners;
    }

    @Nullable
    Borrower turn() {
        return turn;
    }

    void setTurn(@Nullable Borrower borrower) {
        turn = borrower;
    }
}
