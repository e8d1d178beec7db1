package io.sluicemq.base.loan;

import io.sluicemq.base.loan.Debt.Pool;
import io.sluicemq.base.loan.LoanRequest.Loan;
import java.util.Comparator;
import org.jspecify.annotations.Nullable;

/**
 * The loans of one producer for one queue. Thread-safe.
 *
 * <p>Nothing shows which producers of an application work for its consumers. Each is therefore measured against the
 * whole credit of the application, so that none can spend that of another. One that exceeds it is no worker.
 */
public final class Borrower {

    /** A message may grow by its headers, or follow one that its producer sent before the delivery. */
    private static final int HELD_FACTOR = 2;

    /**
     * Identifies the sends of a borrower.
     *
     * @param producer null if several producers of the connection may share the borrower
     */
    public record Sender(Object connection, @Nullable Object producer, long queueId) {}

    private record Offer(Loan loan, Pool pool) {}

    private final WorkerReserve reserve;
    private final ApplicationCredit application;
    private final Sender sender;
    private final Runnable onAvailable;
    private final Debt disk;
    private final Debt memory;

    /** The part of the application's earned bytes that it has used, or that is no longer recent. */
    private long spentBytes;

    /** The latest request if that was refused. */
    private @Nullable LoanRequest awaited;

    /** Orders the waiting borrowers: higher if its first refusal since a loan was later, and 0 before that refusal. */
    private long rank;

    private boolean consumes;

    /** Whether it has asked for more than a worker can need. It then borrows only after a stall, and is repaid last. */
    private boolean exceededCredit;

    /** Whether it has used up the exclusive half since it last owed nothing. */
    private boolean exceededTurn;

    private boolean closed;

    Borrower(WorkerReserve reserve, ApplicationCredit application, Sender sender, Runnable onAvailable) {
        this.reserve = reserve;
        this.application = application;
        this.sender = sender;
        this.onAvailable = onAvailable;
        this.disk = new Debt(reserve.of(Medium.DISK), application.holder());
        this.memory = new Debt(reserve.of(Medium.MEMORY), application.holder());
    }

    /** The likeliest workers come first. A producer that is none soon owes the most. */
    static Comparator<Borrower> repaymentOrder(Medium medium) {
        return Comparator.<Borrower, Boolean>comparing(each -> !each.consumes)
                .thenComparing(each -> each.exceededCredit).thenComparing(each -> !each.application.isChosen(each))
                .thenComparing(each -> !each.hasTurn() && !each.producerHasTurn())
                .thenComparingLong(each -> each.debt(medium).bytes());
    }

    /** Records that its own connection consumes. */
    public void markConsuming() {
        synchronized (reserve) {
            consumes = true;
        }
    }

    /** Returns whether its application holds a delivery, or has recently removed a message. */
    public boolean hasCredit() {
        synchronized (reserve) {
            application.settle();
            return creditBytes() + application.uncountedBytes() > 0;
        }
    }

    /** Records that its producer had a message to send while its application had no credit. */
    public void markExceededCredit() {
        synchronized (reserve) {
            exceededCredit = true;
        }
    }

    /** Returns the loan that it has taken. After null, its callback runs once when the request may succeed. */
    public @Nullable Loan tryBorrow(LoanRequest request) {
        synchronized (reserve) {
            return offerOrWait(request, true) instanceof Offer offer ? take(request, offer) : null;
        }
    }

    /**
     * Like {@link #tryBorrow}, but takes nothing.
     *
     * @param isSending false if the client may have nothing to send, so that a refusal shows nothing about it
     */
    public boolean mayBorrow(LoanRequest request, boolean isSending) {
        synchronized (reserve) {
            return offerOrWait(request, isSending) != null;
        }
    }

    /** Like {@link #tryBorrow}, for a message that the client was allowed to send and that must not wait. */
    public @Nullable Loan borrowPromised(LoanRequest request) {
        synchronized (reserve) {
            if (tryBorrow(request) instanceof Loan loan) {
                return loan;
            }
            Loan first = request.options().getFirst();
            return !closed && debt(first.medium()).fitsShare(first.bytes())
                    ? take(request, new Offer(first, Pool.COMMON))
                    : null;
        }
    }

    /** Adds to its debt regardless of the limits, for space that a removal is about to repay. */
    public void charge(long sizeBytes, Loan loan) {
        synchronized (reserve) {
            if (!closed) {
                application.settle();
                spentBytes += sizeBytes;
                debt(loan.medium()).add(Pool.COMMON, loan.bytes());
                application.addDebtor(this);
            }
        }
    }

    /** Returns the loan of a message that was not stored. */
    public void refund(long sizeBytes, Loan loan) {
        synchronized (reserve) {
            spentBytes -= sizeBytes;
            repay(loan.medium(), loan.bytes());
        }
        reserve.requestReview();
    }

    /** Whether it neither owes nor awaits a loan. */
    public boolean isIdle() {
        synchronized (reserve) {
            return awaited == null && !hasDebt();
        }
    }

    /** Leaves its debt to its user. */
    public void close() {
        synchronized (reserve) {
            if (!closed) {
                application.settle();
                closed = true;
                abandonDebt();
                reserve.remove(application, this);
            }
        }
    }

    void abandonDebt() {
        for (Medium medium : Medium.values()) {
            debt(medium).moveTo(application.user().abandoned(medium));
        }
        exceededTurn = false;
        endTurn();
    }

    private @Nullable Offer offerOrWait(LoanRequest request, boolean isSending) {
        if (closed) {
            return null;
        }
        application.onRequest();
        Offer offer = offer(request);
        if (offer == null) {
            exceededCredit |= isSending && request.sizeBytes() > creditBytes() + application.uncountedBytes();
            if (hasTurn()) {
                exceededTurn = request.sizeBytes() <= creditBytes();
                endTurn();
            }
            if (isSending) {
                request.options().forEach(loan -> debt(loan.medium()).recordDenial(loan.bytes()));
            }
            rank = rank == 0 ? application.nextSequence() : rank;
            if (awaited == null) {
                reserve.requestReview();
            }
        }
        // Requests can share a borrower, so the success of one does not end the wait of another.
        if (offer == null && (awaited == null || request.sizeBytes() <= awaited.sizeBytes())) {
            awaited = request;
        }
        return offer;
    }

    private @Nullable Offer offer(LoanRequest request) {
        for (Loan loan : request.options()) {
            if (loan.bytes() == 0) {
                return new Offer(loan, Pool.COMMON);
            }
        }
        if (request.sizeBytes() > 0 && (request.sizeBytes() > creditBytes()
                || ((exceededCredit || request.needsStall()) && !application.hasStalled()))) {
            return null;
        }
        for (Loan loan : request.options()) {
            if (debt(loan.medium()).fits(Pool.COMMON, loan.bytes(), exceededCredit && !consumes)) {
                return new Offer(loan, Pool.COMMON);
            }
        }
        boolean isTurn = hasTurn() || (mayJoinTurn() && !exceededTurn && mayBeWorker()
                && (consumes || application.hasStalled()));
        for (Loan loan : request.options()) {
            Debt debt = debt(loan.medium());
            boolean isOneJob = consumes || debt.fitsOneJob(loan.bytes());
            if (isTurn && isOneJob && debt.fitsExclusive(loan.bytes())) {
                return new Offer(loan, Pool.EXCLUSIVE);
            }
            // It can owe for more than one job if its removals have repaid the loans of others.
            if ((isOneJob || application.earnedBytes() > 0) && application.fitsSpare(this, loan)) {
                return new Offer(loan, Pool.SPARE);
            }
        }
        return null;
    }

    private Loan take(LoanRequest request, Offer offer) {
        spentBytes += request.sizeBytes();
        debt(offer.loan.medium()).add(offer.pool, offer.loan.bytes());
        rank = 0;
        application.addDebtor(this);
        application.user().owners().addAll(request.owners());
        if (offer.pool == Pool.EXCLUSIVE && !hasTurn()) {
            application.user().turn().add(this);
        }
        return offer.loan;
    }

    private long creditBytes() {
        spentBytes = Math.max(spentBytes, application.earnedBytes() - reserve.recentBytes());
        return HELD_FACTOR * application.heldBytes() + application.earnedBytes() - spentBytes;
    }

    /** A worker's send can exceed what it holds, if it sends only for some of its deliveries. */
    void coverAwaited() {
        if (awaited instanceof LoanRequest request) {
            long missingBytes = request.sizeBytes() - creditBytes();
            spentBytes -= Math.max(0, missingBytes);
        }
    }

    /** Ends its wait and returns its callback if the awaited request can succeed now. */
    @Nullable
    Runnable takeCallback() {
        if (!canContinue()) {
            return null;
        }
        awaited = null;
        return onAvailable;
    }

    boolean canContinue() {
        return awaited != null && offer(awaited) != null;
    }

    boolean mayBeWorker() {
        return consumes || !exceededCredit;
    }

    long rank() {
        return rank;
    }

    /** A client can ask for credit and send nothing, so the others come first until this one has borrowed. */
    void moveToBack() {
        rank = -application.nextSequence();
    }

    boolean isWaiting() {
        return awaited != null;
    }

    /** Repays up to this amount, and returns the rest. */
    long repay(Medium medium, long bytes) {
        long rest = debt(medium).repay(bytes);
        if (!hasDebt()) {
            exceededTurn = false;
            endTurn();
        }
        return rest;
    }

    Debt debt(Medium medium) {
        return medium == Medium.DISK ? disk : memory;
    }

    boolean hasDebt() {
        return disk.bytes() > 0 || memory.bytes() > 0;
    }

    boolean hasTurn() {
        return application.user().turn().contains(this);
    }

    /** A job may send to several queues, through one producer or through one for each queue. */
    private boolean mayJoinTurn() {
        return producerHasTurn() || application.user().turn().stream().allMatch(
                each -> each.sender.connection.equals(sender.connection) && each.sender.queueId != sender.queueId);
    }

    private boolean producerHasTurn() {
        return sender.producer instanceof Object producer
                && application.user().turn().stream().anyMatch(each -> producer.equals(each.sender.producer));
    }

    private void endTurn() {
        application.user().turn().remove(this);
    }

    @Override
    public String toString() {
        return "[owes " + disk.bytes() + " of disk and " + memory.bytes() + " of memory, credit " + creditBytes()
                + (awaited == null ? "" : ", awaits " + awaited.options()) + (hasTurn() ? ", has the turn" : "")
                + (exceededCredit ? ", exceeded its credit" : "") + (exceededTurn ? ", exceeded its turn" : "") + "]";
    }

    /** Forgets an alarm that has ended. */
    void reset() {
        spentBytes = 0;
        exceededCredit = false;
    }
}
