package io.sluicemq.broker.engine;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Completion;
import io.sluicemq.api.Message;
import io.sluicemq.api.Producer;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.flow.Account;
import io.sluicemq.broker.flow.SharedCharge;
import io.sluicemq.broker.journal.Journal;
import java.util.List;
import java.util.Set;

/**
 * A session's publish path: reserve capacity, append to the journal, enqueue. In the common case of no limits and free
 * journal capacity, all steps run immediately. Owned by the session's loop.
 */
@LoopOwned
final class Publishes {

    private static final boolean[] NOTHING_RESERVED = null;
    private static final boolean[] ONE_RESERVED = {true};

    private final LoopContext context;
    private final Entrance entrance;

    Publishes(LoopContext context, Entrance entrance) {
        this.context = context;
        this.entrance = entrance;
    }

    /** @param exchange the exchange's account, or null */
    void publish(Message message, Route route, Account exchange, Completion completion, Producer producer) {
        if (producer != null && producer.credit() != null) {
            publishOnCredit(message, route, exchange, completion, producer);
        } else {
            publish(message, route, exchange, completion, producer, null);
        }
    }

    private void publishOnCredit(
            Message message, Route route, Account exchange, Completion completion, Producer producer) {
        Credit line = (Credit) producer.credit();
        if (!entrance.isIdle() && entrance.mustFollow(producer, route.targets())) {
            line.spendBehindOthers();
        } else {
            boolean[] reserved = line.spend(message.sizeBytes(), route, exchange);
            if (reserved != null) {
                if (exchange != null && route.size() > 0) {
                    message.charge(new SharedCharge(exchange, message.sizeBytes(), route.size()));
                }
                proceed(message, route, reserved, completion, producer);
                return;
            }
        }
        publish(message, route, exchange, completion, producer, line);
    }

    /** @param line the producer's credit, which does not cover this message, or null */
    private void publish(
            Message message, Route route, Account exchange, Completion completion, Producer producer, Credit line) {
        Object key = producer == null ? this : producer;
        boolean limited = exchange != null || route.isLimited();
        if (!limited && (entrance.isIdle() || !entrance.mustFollow(key, route.targets()))) {
            proceed(message, route, NOTHING_RESERVED, completion, producer);
            return;
        }
        if (exchange == null && route.size() == 1 && entrance.isIdle()) {
            int bytes = message.sizeBytes();
            Account account = route.targets()[0].queue().account();
            if (account.isLimited() && account.reserve(context.loop, bytes, 1, null, Set.of()) == null) {
                proceed(message, route, ONE_RESERVED, completion, producer);
                return;
            }
        }
        Publish publish = new Publish(message, route, exchange, completion, producer);
        if (line != null && line.isOverdue()) {
            entrance.enter(publish, key, line.takeOverdueNanos());
        } else {
            entrance.enter(publish, key);
        }
    }

    /** Journals an admitted message if it is durable, then enqueues it. */
    private void proceed(
            Message message, Route route, boolean[] reserved, Completion completion, Producer producer) {
        if (route.size() > 1) {
            message.share(route.size());
            context.messageHeld(message.sizeBytes());
        }
        if (context.isParkingFor(route)) {
            park(message, route, reserved, completion, producer);
            return;
        }
        boolean logged = message.durable() && route.isLogged() && context.journal() != null;
        long position = logged ? log(message, route, completion) : Journal.NONE;
        if (logged && position == Journal.NONE) {
            park(message, route, reserved, completion, producer);
            return;
        }
        hand(message, route, reserved, position, logged ? context.journal().lastShare() : 0, completion, producer);
    }

    /** Returns the position, or {@link Journal#NONE} if the journal is full. The confirm waits for the sync. */
    private long log(Message message, Route route, Completion completion) {
        long position = context.journal().append(message, route.loggedIds());
        if (position != Journal.NONE && completion != null) {
            completion.hold();
            context.journal().await(position, completion);
        }
        return position;
    }

    /** Parks the publish until the journal has capacity. */
    private void park(Message message, Route route, boolean[] reserved, Completion completion, Producer producer) {
        if (completion != null) {
            completion.hold();
        }
        context.messageHeld(message.sizeBytes());
        context.park(() -> {
            boolean logged = message.durable() && route.isLogged();
            long position = logged ? log(message, route, completion) : Journal.NONE;
            if (logged && position == Journal.NONE) {
                context.stillNoRoom();
                return;
            }
            context.messageLeft(message.sizeBytes());
            hand(message, route, reserved, position, logged ? context.journal().lastShare() : 0, completion, producer);
            if (completion != null) {
                completion.met(context.loop);
            }
        }, List.of(route.targets()));
    }

    private void hand(
            Message message, Route route, boolean[] reserved, long position, int share, Completion completion,
            Producer producer) {
        // Set the timestamp only now, so that time spent blocked does not count against consumers.
        message.published(context.loop.currentTimeMillis());
        QueueProxy[] targets = route.targets();
        for (int i = 0; i < targets.length; i++) {
            if (completion != null) {
                completion.hold();
            }
            targets[i].enqueue(
                    context, message, position, share, reserved != NOTHING_RESERVED && reserved[i], completion,
                    producer);
        }
    }

    @Override
    public String toString() {
        return "publisher";
    }

    private final class Publish extends MessageArrival {

        private final Route route;
        private final Completion completion;
        private final Producer producer;
        private boolean waiting;

        Publish(Message message, Route route, Account exchange, Completion completion, Producer producer) {
            super(context, message, route.targets(), exchange);
            this.route = route;
            this.completion = completion;
            this.producer = producer;
        }

        @Override
        Producer producer() {
            return producer;
        }

        @Override
        void waits(Account where) {
            waiting = true;
            if (completion != null) {
                completion.hold();
            }
        }

        @Override
        void admitted() {
            boolean[] reserved = takeReserved();
            Route open = targets() == route.targets() ? route : Route.of(targets());
            proceed(message(), open, reserved, completion, producer);
            if (waiting && completion != null) {
                completion.met(context.loop);
            }
        }

        @Override
        void refused(BrokerError error) {
            if (completion == null) {
                if (producer != null) {
                    producer.refused(error);
                }
                return;
            }
            if (!waiting) {
                completion.hold();
            }
            completion.refused(context.loop, error);
        }

        @Override
        void dropped() {
            context.tally.droppedUnconfirmed++;
            if (completion != null) {
                // Use a separate task to avoid calling the protocol re-entrantly.
                context.loop.execute(() -> completion.refused(
                        context.loop,
                        new BrokerError.Unavailable("connection closed while the publish was blocked")));
            }
        }
    }
}
