package io.sluicemq.simulation.drain;

import static io.sluicemq.simulation.InvariantViolationError.unless;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.api.Completion;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.message.BodyStore;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.producer.ClientProducer;
import io.sluicemq.api.producer.ProducerCredits;
import io.sluicemq.api.producer.PublishResult;
import io.sluicemq.api.session.BrokerSession.Transaction;
import io.sluicemq.simulation.InvariantViolationError;
import io.sluicemq.simulation.drain.DrainPlan.Flow;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** A channel or AMQP 1.0 link with one destination, which obeys the flow control of its connection's protocol. */
final class DrainSender implements ProducerCredits.Listener {

    private static final int CREDIT_MESSAGES = 4;

    private record Send(Message message, Function<Message, PublishResult> publish, boolean uncommitted,
            Runnable written) {}

    final DrainConnection connection;

    private final Deque<Send> unsent = new ArrayDeque<>();
    private final boolean usesCredit;
    private Channel channel;
    private ProducerCredits credits;
    private Transaction transaction;
    private int credit;
    private int inFlight;

    /** As in a protocol, the broker knows only the sizes of earlier messages. */
    private int estimatedBytes = 1024;

    DrainSender(DrainConnection connection, String exchange, String key) {
        this.connection = connection;
        usesCredit = connection.flow == Flow.CREDIT || connection.flow == Flow.IRREVOCABLE_CREDIT;
        connection.write(() -> {
            connection.onProducerOpened();
            channel = new Channel();
            credits = usesCredit ? connection.session.producers().openCredit(exchange, key, channel, this) : null;
            replenish();
        });
    }

    /** @param answered receives null for a confirm, and otherwise the error */
    void sendConfirmed(Message message, Consumer<@Nullable BrokerError> answered) {
        send(new Send(message, stored -> {
            Completion completion = new Completion(connection.loop) {
                @Override
                protected void complete(@Nullable BrokerError error) {
                    answered.accept(error);
                }
            };
            PublishResult result = connection.session.producers().publish(stored, completion, channel);
            completion.seal();
            return result;
        }, false, () -> {}));
    }

    void sendUnconfirmed(Message message, Runnable written) {
        send(new Send(message, stored -> connection.session.producers().publish(stored, null, channel), false,
                written));
    }

    void sendInTransaction(Message message, Runnable written) {
        send(new Send(message,
                stored -> usesCredit ? transaction().publish(stored, channel) : transaction().publish(stored), true,
                written));
    }

    void commit(List<Delivery> acknowledged, Runnable committed) {
        connection.<Void>request(done -> {
            Transaction ending = transaction();
            transaction = null;
            if (!acknowledged.isEmpty()) {
                ending.settle(acknowledged, Delivery.Outcome.ACCEPTED);
            }
            ending.commit(done);
        }, _ -> committed.run());
    }

    private Transaction transaction() {
        if (transaction == null) {
            transaction = connection.session.beginTransaction();
        }
        return transaction;
    }

    /** Forgets the messages that the client has not written yet, and returns their number. */
    int discardUnsent() {
        int count = unsent.size();
        unsent.clear();
        return count;
    }

    void close() {
        connection.write(() -> {
            if (credits != null) {
                credits.close();
                credits = null;
            }
        });
    }

    private void send(Send send) {
        unsent.add(send);
        flush();
    }

    private void flush() {
        while (channel != null && (usesCredit ? credit > 0 : channel.isFlowActive())
                && unsent.poll() instanceof Send next) {
            credit--;
            inFlight++;
            if (!usesCredit) {
                connection.write(() -> announce(next.message));
            }
            connection.write(next.message.bodyBytes(), () -> upload(next));
            next.written.run();
        }
    }

    /** Like a content header, this lets the broker pause the connection before it reads the body. */
    private void announce(Message message) {
        connection.session.producers().inputReport().onBodyAnnounced(message.exchange(), message.routingKey(),
                message.durable(), message.bodyBytes());
    }

    /** Like a protocol, this writes a large body to the journal before it publishes the message. */
    private void upload(Send send) {
        if (send.message.bodyBytes() <= BodyStore.THRESHOLD_BYTES) {
            publish(send, send.message);
            return;
        }
        connection.session.bodies().spill(send.message, Callback.of(chunked -> {
            publish(send, chunked);
            chunked.releaseBody();
        }, channel::onRejected));
    }

    private void publish(Send send, Message message) {
        inFlight--;
        estimatedBytes = send.message.sizeBytes();
        connection.session.producers().inputReport().onPublished();
        channel.control().beforePublish(message);
        PublishResult result = send.publish.apply(message);
        channel.control().afterPublish(message, result, send.uncommitted);
        unless(result.queueCount() > 0, "a message has no route: %s", result);
        replenish();
    }

    private void replenish() {
        if (credits != null && credit + inFlight == 0 && channel.isFlowActive() && !credits.isRequestPending()) {
            credit = credits.messages() > 0
                    ? credits.messages()
                    : credits.request(Math.min(CREDIT_MESSAGES, connection.permit().initialCredit()), estimatedBytes);
        }
        flush();
    }

    @Override
    public void onGranted(int messages) {
        credit += messages;
        flush();
    }

    @Override
    public void onRevoked(int messages) {
        if (connection.flow == Flow.CREDIT) {
            credit = Math.max(0, credit - messages);
            replenish();
        }
    }

    @Override
    public String toString() {
        return connection.flow + " sender with " + unsent.size() + " unsent, " + inFlight + " unread"
                + (channel == null ? "" : " and " + channel.parkedMessages() + " parked for " + channel.blockedReason())
                + (credits != null && credits.isRequestPending() ? ", awaits credit" : "");
    }

    private final class Channel extends ClientProducer {

        Channel() {
            super(connection.loop, connection.session.producers().inputReport(), switch (connection.flow) {
                case READ_PAUSE -> FlowSupport.NONE;
                case SIGNAL -> FlowSupport.SIGNAL;
                case WINDOW, IRREVOCABLE_CREDIT -> FlowSupport.WINDOW;
                case CREDIT -> FlowSupport.CREDIT;
            });
        }

        @Override
        protected void onFlowChanged(boolean active) {
            connection.write(control()::onFlowConfirmed);
            loop().execute(DrainSender.this::replenish);
        }

        @Override
        public long creditBytes() {
            return usesCredit ? (long) CREDIT_MESSAGES * estimatedBytes : 0;
        }

        @Override
        public boolean isOpen() {
            return true;
        }

        @Override
        protected void afterParkedChanged() {
            // The client learns of parked publishes only through flow control.
        }

        @Override
        public String description() {
            return "sender";
        }

        @Override
        public void onRejected(BrokerError error) {
            throw new InvariantViolationError("a publish was rejected: " + error);
        }
    }
}
