package io.sluicemq.broker.engine;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Completion;
import io.sluicemq.api.Death;
import io.sluicemq.api.Message;
import io.sluicemq.api.Producer;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.flow.Account;
import io.sluicemq.broker.journal.Journal;
import io.sluicemq.broker.queue.Queue;
import io.sluicemq.broker.queue.QueueOptions;
import io.sluicemq.broker.routing.Exchange;
import io.sluicemq.broker.routing.RouteSet;
import io.sluicemq.broker.routing.RoutingTable;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;

/**
 * Republishes messages, with their death history, through their queue's dead-letter exchange, in the order in which
 * they left the queue.
 *
 * <p>Cycles are broken as in RabbitMQ: a message does not re-enter a queue that dead-lettered it, unless a consumer
 * rejected it in between. A history supplied by the producer is continued, as republishing applications expect, but is
 * not evidence of a cycle.
 *
 * <p>A full target blocks only later dead-lettered messages of the same source queue. A blocked message stays charged
 * to its source; where that would deadlock, some are {@linkplain #letGo uncharged}.
 */
@LoopOwned
final class DeadLetters {

    /** @param position the source's journal position or {@link Journal#NONE}; removed after the copy is appended */
    private record Dead(
            Queue queue, Message message, Death.Reason reason, long position, int share, Completion completion) {}

    /** Per source queue, the most blocked messages that may be uncharged to admit others. */
    private static final int MOST_LET_GO = 64;

    /** An admitted message waiting for journal capacity. */
    private record Blocked(Letter letter, Route route) {}

    private final VirtualHost host;
    private final LoopContext context;
    private final ArrayDeque<Dead> waiting = new ArrayDeque<>();
    private final RouteSet<QueueProxy> routes = new RouteSet<>();
    private final ArrayDeque<Blocked> blocked = new ArrayDeque<>();
    private final Entrance entrance;
    /** Has an entry while a queue has blocked or uncharged messages. */
    private final Map<Queue, Waiting> byQueue = new IdentityHashMap<>(0);
    private boolean sending;

    private static final class Waiting {
        private int letters;
        /** Messages uncharged to admit others. */
        private int replaced;
        /** The exchange or virtual host account that last blocked one of them, or null. */
        private Account shared;
    }

    DeadLetters(VirtualHost host, LoopContext context) {
        this.host = host;
        this.context = context;
        this.entrance = new Entrance(context, "virtual host '" + host.name() + "'", true);
    }

    void send(
            Queue queue, Message message, Death.Reason reason, long position, int share, Completion completion) {
        waiting.addLast(new Dead(queue, message, reason, position, share, completion));
        if (sending) {
            // Re-entrant call: the outer call publishes this message, which avoids recursion.
            return;
        }
        sending = true;
        try {
            for (Dead dead = waiting.pollFirst(); dead != null; dead = waiting.pollFirst()) {
                publish(dead);
            }
        } finally {
            sending = false;
        }
    }

    /** Whether dead-lettering from the queue is waiting for address or journal capacity. */
    boolean wait(Queue queue) {
        return !blocked.isEmpty() || !entrance.waiting(queue).isEmpty();
    }

    /** The number of the queue's messages waiting for address capacity. */
    int waiting(Queue queue) {
        return entrance.isIdle() ? 0 : entrance.waiting(queue).size();
    }

    Entrance entrance() {
        return entrance;
    }

    /**
     * Stops charging blocked messages to their source queue and returns the bytes freed. At most {@link #MOST_LET_GO}
     * are uncharged to admit others; the excess over a lowered limit is always uncharged, as nothing replaces it.
     *
     * @param full the account that needs capacity: the queue's, or another that its messages are charged to
     */
    long letGo(Queue queue, Account full, long bytes) {
        long freed = 0;
        for (Waiter each : entrance.waiting(queue)) {
            boolean exceeds = full.isExceeded();
            if (!exceeds && (freed >= bytes || isAllReplaced(queue))) {
                break;
            }
            freed += ((Letter) each.arrival()).letGo(!exceeds);
        }
        return freed;
    }

    private boolean isAllReplaced(Queue queue) {
        Waiting letters = byQueue.get(queue);
        return letters != null && letters.replaced >= MOST_LET_GO;
    }

    private Waiting letters(Queue queue) {
        return byQueue.computeIfAbsent(queue, q -> new Waiting());
    }

    void room() {
        if (blocked.isEmpty()) {
            return;
        }
        while (!blocked.isEmpty()) {
            Blocked next = blocked.peek();
            if (!next.letter().hand(next.route())) {
                return;
            }
            blocked.poll();
            context.messageLeft(next.letter().message().sizeBytes());
        }
        for (Queue queue : context.queues.toArray(Queue[]::new)) {
            queue.deadLettersGoOn();
        }
    }

    private void publish(Dead dead) {
        Queue queue = dead.queue();
        Message message = dead.message();
        Death.Reason reason = dead.reason();
        QueueOptions options = queue.options();
        RoutingTable<QueueProxy> table = host.table();
        Exchange<QueueProxy> exchange = table.exchange(options.letterExchange(reason));
        List<Death> deaths = history(queue.name(), message, reason);
        boolean ownKeys = options.letterRoutingKey(reason) == null;
        Message letter = message.afterDeath(
                options.letterExchange(reason),
                ownKeys ? message.routingKey() : options.letterRoutingKey(reason),
                ownKeys ? message.extraKeys() : List.of(),
                deaths);
        List<QueueProxy> targets = new ArrayList<>();
        if (exchange != null) {
            routes.clear();
            table.route(exchange, letter.routingKey(), letter.extraKeys(), letter::headers, routes);
            for (int i = 0; i < routes.size(); i++) {
                QueueProxy target = routes.get(i);
                if (!target.queue().options().takes(letter, null)) {
                    continue;
                }
                if (reason != Death.Reason.REJECTED
                        && comesRound(target.queue().name(), deaths)) {
                    context.tally.droppedInCycles++;
                } else {
                    targets.add(target);
                }
            }
            routes.clear();
        }
        if (targets.isEmpty()) {
            countDropped(reason);
            leave(dead, true);
            return;
        }
        Account common = exchange == null ? null : host.exchangeAccount(exchange.name());
        entrance.enter(new Letter(dead, letter, targets.toArray(QueueProxy[]::new), common), queue);
    }

    private void countDropped(Death.Reason reason) {
        switch (reason) {
            case MAX_LENGTH -> context.tally.droppedByLimit++;
            case EXPIRED -> context.tally.droppedByExpiry++;
            case REJECTED, DELIVERY_LIMIT -> context.tally.droppedByRejection++;
        }
    }

    private final class Letter extends MessageArrival {

        private final Dead dead;
        private boolean[] reserved;
        private boolean letGo;
        private boolean replaced;
        private boolean waited;

        Letter(Dead dead, Message message, QueueProxy[] targets, Account common) {
            super(context, message, targets, common);
            this.dead = dead;
        }

        /** Returns the bytes freed in the source queue, or 0 if already uncharged. */
        long letGo(boolean forAnother) {
            if (letGo) {
                return 0;
            }
            letGo = true;
            replaced = forAnother;
            letters(dead.queue()).replaced += forAnother ? 1 : 0;
            dead.queue().departed(dead.message());
            return dead.message().sizeBytes();
        }

        @Override
        Producer producer() {
            return null;
        }

        @Override
        void waits(Account where) {
            waited = true;
            letters(dead.queue()).letters++;
            letGoMayHelp();
            makesRoomIn(where);
        }

        /** A shared account may be full of the very messages being dead-lettered, so uncharge them. */
        @Override
        boolean makesRoomIn(Account full) {
            if (full.kind() == Account.Kind.QUEUE) {
                return false;
            }
            letters(dead.queue()).shared = full;
            long freed = DeadLetters.this.letGo(dead.queue(), full, Long.MAX_VALUE);
            boolean exceeds = full.isExceeded();
            if (exceeds || !isAllReplaced(dead.queue())) {
                freed += letGo(!exceeds); // this request may not be in the wait queue yet
            }
            return freed > 0;
        }

        /** Finishing this request may allow the next blocked one to be uncharged. */
        private void letNextGo() {
            Waiting others = byQueue.get(dead.queue());
            if (others == null) {
                return;
            }
            others.letters -= waited ? 1 : 0;
            others.replaced -= replaced ? 1 : 0;
            if (others.letters == 0) {
                byQueue.remove(dead.queue());
            } else if (others.shared != null) {
                DeadLetters.this.letGo(dead.queue(), others.shared, Long.MAX_VALUE);
            }
        }

        /** Other messages can now be uncharged, which may unblock dead-lettering into the source queue. */
        private void letGoMayHelp() {
            dead.queue().account().gate().plan();
        }

        @Override
        void admitted() {
            QueueProxy[] targets = targets();
            if (targets.length == 0) {
                ends();
                return;
            }
            context.tally.deadLettered++;
            reserved = takeReserved();
            if (targets.length > 1) {
                message().share(targets.length);
                context.messageHeld(message().sizeBytes());
            }
            Route route = Route.of(targets);
            if (!blocked.isEmpty() || !hand(route)) {
                blocked.add(new Blocked(this, route));
                context.messageHeld(message().sizeBytes());
            }
        }

        /** Enqueues the message and removes its source; returns false if the journal has no capacity. */
        boolean hand(Route route) {
            Message message = message();
            long position = Journal.NONE;
            int share = 0;
            if (message.durable() && route.isLogged() && context.journal() != null) {
                position = context.journal().append(message, route.loggedIds());
                if (position == Journal.NONE) {
                    return false;
                }
                share = context.journal().lastShare();
            }
            message.published(context.loop.currentTimeMillis());
            for (int i = 0; i < route.size(); i++) {
                route.targets()[i].enqueue(context, message, position, share, reserved[i], null, null);
            }
            ends();
            return true;
        }

        private void ends() {
            leave(dead, !letGo);
            letGo = true; // the request briefly remains in the wait queue
            letNextGo();
            if (waited) {
                letGoMayHelp();
                context.loop.atTurnEnd(dead.queue()::deadLettersGoOn);
            }
        }

        @Override
        void refused(BrokerError error) {
            countDropped(dead.reason());
            ends();
        }

        @Override
        void dropped() {
            throw new IllegalStateException("a dead-letter admission request must not be cancelled");
        }
    }

    private void leave(Dead dead, boolean counted) {
        if (counted) {
            dead.queue().departed(dead.message());
        }
        if (dead.position() != Journal.NONE) {
            long position = dead.queue().buried(dead.position());
            if (dead.queue().isRemoved()) {
                context.journal().removedBefore(position, dead.share(), dead.completion());
            } else {
                context.journal().removed(dead.queue().id(), position, dead.share(), dead.completion());
            }
            return;
        }
        if (dead.completion() != null) {
            dead.completion().met(context.loop);
        }
    }

    private List<Death> history(String queue, Message message, Death.Reason reason) {
        boolean first = message.deaths().isEmpty();
        List<Death> before = first ? message.format().claimedDeaths(message) : message.deaths();
        List<Death> after = new ArrayList<>(before.size() + 1);
        Death latest = null;
        for (Death death : before) {
            if (death.queue().equals(queue) && death.reason() == reason) {
                latest = new Death(
                        queue,
                        reason,
                        death.count() + 1,
                        death.firstTimeMillis(),
                        death.exchange(),
                        death.routingKeys(),
                        death.originalExpiration());
            } else {
                after.add(death);
            }
        }
        if (latest == null) {
            List<String> keys = new ArrayList<>(1 + message.extraKeys().size());
            keys.add(message.routingKey());
            keys.addAll(message.extraKeys());
            latest = new Death(
                    queue,
                    reason,
                    1,
                    context.loop.currentTimeMillis(),
                    message.exchange(),
                    List.copyOf(keys),
                    first ? message.format().originalExpiration(message) : null);
        }
        after.addFirst(latest);
        return List.copyOf(after);
    }

    /** Whether the history, newest first, leads back to {@code queue} without a rejection. */
    private static boolean comesRound(String queue, List<Death> deaths) {
        for (Death death : deaths) {
            if (death.claimed()) {
                continue;
            }
            if (death.reason() == Death.Reason.REJECTED) {
                return false;
            }
            if (death.queue().equals(queue)) {
                return true;
            }
        }
        return false;
    }
}
