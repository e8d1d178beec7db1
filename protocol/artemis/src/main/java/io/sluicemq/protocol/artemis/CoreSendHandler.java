package io.sluicemq.protocol.artemis;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Completion;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.producer.PublishRefusal;
import io.sluicemq.api.topology.PublishDestination;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.artemis.codec.MalformedPacketException;
import io.sluicemq.protocol.artemis.codec.PacketReader;
import io.sluicemq.protocol.artemis.message.CoreHeader;
import io.sluicemq.protocol.artemis.message.IncomingCoreMessage;
import io.sluicemq.protocol.common.ClientError;
import io.sluicemq.protocol.common.producer.BodyAssembler;
import io.sluicemq.protocol.common.producer.LargeMessageReservation;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Receives a session's messages and credit requests, and responds to each send once its message is stored. */
@LoopOwned
final class CoreSendHandler implements BodyAssembler.Listener {
    /** Idle producers are dropped whenever this many have been added. */
    private static final int EVICTION_INTERVAL = 64;

    private static final int PRODUCER_BYTES = 2048;
    private static final long DEADLOCK_NANOS = TimeUnit.SECONDS.toNanos(10);

    private final CoreSession session;
    private final CoreConnection connection;
    private final Map<String, CoreProducer> producers = new LinkedHashMap<>(0);
    final BodyAssembler largeBody;

    private @Nullable IncomingCoreMessage large;

    /** Why the chunks of the current large message are discarded. */
    private @Nullable CoreError largeFailure;

    /** HornetQ omits the address if it is the first to which the session tried to send. */
    private @Nullable String defaultAddress;

    /** The address of a send that failed in the client, which may have made it the default address. */
    private @Nullable String failedAddress;

    /** Whether credit was granted after the first chunk of the current large message. */
    private boolean largeCredited;

    private Loop.@Nullable Timer deadlockTimer;
    private int addedProducers;
    private int incompleteSends;
    private @Nullable Runnable onComplete;

    CoreSendHandler(CoreSession session) {
        this.session = session;
        this.connection = session.connection;
        this.largeBody = new BodyAssembler(connection, this);
        this.defaultAddress = session.options.defaultAddress();
    }

    Collection<CoreProducer> producers() {
        return producers.values();
    }

    private CoreProducer producer(@Nullable String address) {
        if (address == null) {
            throw new MalformedPacketException("message without an address");
        }
        CoreProducer producer = producers.get(address);
        if (producer == null) {
            if (++addedProducers % EVICTION_INTERVAL == 0) {
                removeProducers(CoreProducer::isIdle);
            }
            if (connection.session().connectionMemory().reserve(PRODUCER_BYTES) instanceof BrokerError refusal) {
                throw new MalformedPacketException(ClientError.of(refusal).description());
            }
            producer = new CoreProducer(session, address);
            producers.put(address, producer);
        }
        return producer;
    }

    private void removeProducers(Predicate<CoreProducer> filter) {
        long before = producers.size();
        producers.values().removeIf(filter);
        connection.session().connectionMemory().adjust((producers.size() - before) * PRODUCER_BYTES);
    }

    void onCreditRequest(int bytes, String address) {
        producer(address).requestCredit(Math.max(0, bytes));
        creditLargeMessage();
    }

    void onCreditGranted(String address, boolean failsSend) {
        largeCredited |= large != null && largeBody.receivedBytes() > 0 && address.equals(large.address());
        if (failsSend) {
            failedAddress = address;
        }
    }

    /**
     * Lets a large message finish, because it holds memory. It must first wait for credit once; otherwise credit would
     * never stop a producer of large messages.
     */
    private void creditLargeMessage() {
        if (large instanceof IncomingCoreMessage message) {
            long maxWaitingBytes = Math.min(
                    LargeMessageReservation.THRESHOLD_BYTES,
                    connection.inbound().hasAlarm()
                            ? connection.session().producers().fairShareBytes()
                            : Long.MAX_VALUE);
            if (largeCredited || largeBody.receivedBytes() > maxWaitingBytes) {
                producer(message.address()).grant();
            }
        }
    }

    void onSend(PacketReader in) {
        IncomingCoreMessage message = IncomingCoreMessage.read(in, connection.dialect());
        // The client treats a compressed message as large, and a large message never sets the default address.
        if (defaultAddress == null && !message.header().isCompressed()) {
            defaultAddress = message.address() == null ? failedAddress : message.address();
        }
        CoreProducer producer = producer(message.address() == null ? defaultAddress : message.address());
        new PendingSend(producer, CoreSession.readCall(in)).start(message, checkSize(message.body().length));
    }

    private @Nullable CoreError checkSize(long bytes) {
        long limit = bytes > BodyAssembler.MAX_UNKNOWN_LENGTH_BYTES
                ? BodyAssembler.MAX_UNKNOWN_LENGTH_BYTES
                : connection.inbound().exceededSizeLimit(bytes);
        return limit < 0
                ? null
                : new CoreError(CoreError.ILLEGAL_STATE, "message is larger than configured max size " + limit);
    }

    // ---- large messages

    /** A new header replaces an unfinished message, which the client abandons if its input stream fails. */
    void onLargeHeader(PacketReader in) {
        endLargeMessage();
        large = IncomingCoreMessage.readHeader(in, connection.dialect(), new byte[0]);
        connection.inbound().addPartialBytes(large.header().bytes().length);
        largeBody.begin(BodyAssembler.UNKNOWN_LENGTH);
        if (connection.inbound().partialBytes() > connection.inbound().maxPartialBytes()) {
            onFailed("partially received messages exceed the limit of " + connection.inbound().maxPartialBytes()
                    + " bytes");
        }
    }

    void onContinuation(PacketReader in) {
        int length = in.int32();
        int index = in.skip(length);
        boolean last = !in.bool();
        long uncompressedBytes = last ? in.int64() : -1;
        long call = CoreSession.readCall(in);
        IncomingCoreMessage first = large;
        if (first == null) {
            session.fail(call, new CoreError(CoreError.ILLEGAL_STATE, "large message was interrupted"));
            return;
        }
        if (largeFailure == null) {
            largeFailure = checkSize((long) largeBody.receivedBytes() + length);
        }
        if (largeFailure != null) {
            largeBody.release();
        } else if (!largeBody.append(in.buffer(), index, length)) {
            return;
        }
        if (last) {
            CoreHeader header = first.header().isCompressed() && uncompressedBytes >= 0
                    ? first.header().withProperty(CoreHeader.LARGE_SIZE, uncompressedBytes)
                    : first.header();
            byte[] body = largeFailure == null ? largeBody.take() : first.body();
            new PendingSend(producer(first.address()), call)
                    .start(new IncomingCoreMessage(first.address(), header, body), largeFailure);
            endLargeMessage();
        } else {
            creditLargeMessage();
            session.respond(call);
        }
    }

    private void endLargeMessage() {
        if (large != null) {
            connection.inbound().addPartialBytes(-large.header().bytes().length);
        }
        large = null;
        largeCredited = false;
        largeFailure = null;
        largeBody.release();
    }

    @Override
    public void onWaiting() {
        session.commands.beginRequest();
        deadlockTimer = connection.loop().schedule(DEADLOCK_NANOS, this::checkDeadlock);
    }

    /** Without a window, this session's chunks can pause reading while another session holds the memory. */
    private void checkDeadlock() {
        if (connection.inbound().isPausedByParkedCommands() && connection.hasLargeMessageReservation()) {
            onFailed("concurrent large messages exceed limits.message-memory; use the default producerWindowSize");
        } else {
            deadlockTimer = connection.loop().schedule(DEADLOCK_NANOS, this::checkDeadlock);
        }
    }

    /** Continues in a later task, because the current chunk may still be in progress. */
    @Override
    public void onWaitEnded() {
        Objects.requireNonNull(deadlockTimer).cancel();
        connection.loop().execute(() -> {
            session.commands.endRequest();
            connection.onSessionMemoryWaitEnded();
        });
    }

    @Override
    public void onFailed(String reason) {
        connection.fail(reason);
    }

    // ---- completion

    /** Runs {@code done} once every send is stored or has failed. */
    void whenComplete(Runnable done) {
        onComplete = done;
        checkComplete();
    }

    void checkComplete() {
        if (onComplete instanceof Runnable done && (isComplete() || !session.isOpen())) {
            onComplete = null;
            done.run();
        }
    }

    private boolean isComplete() {
        return incompleteSends == 0 && producers().stream().allMatch(producer -> producer.parkedMessages() == 0);
    }

    void release() {
        endLargeMessage();
        producers.values().forEach(CoreProducer::end);
        removeProducers(_ -> true);
        checkComplete();
    }

    private final class PendingSend extends Completion {
        private final CoreProducer producer;
        private final long call;
        private final long number = session.confirmations.hold();

        private @Nullable CoreError failure;

        PendingSend(CoreProducer producer, long call) {
            super(connection.loop());
            this.producer = producer;
            this.call = call;
            incompleteSends++;
        }

        void start(IncomingCoreMessage message, @Nullable CoreError refusal) {
            if (refusal != null) {
                reject(refusal);
            } else if (producer.route(message.routingType()) instanceof PublishDestination destination) {
                publish(message, destination);
            } else if (CoreNames.isManagementAddress(producer.address())) {
                reject(CoreError.unsupported("Core management messages"));
            } else {
                producer.openRoute(session.commands.request(
                        route -> publish(message, route.current()), error -> reject(CoreError.of(error))));
            }
        }

        private void publish(IncomingCoreMessage incoming, PublishDestination to) {
            Message message =
                    connection.names().qualifyReplyTo(incoming.withoutOtherUsers(connection.user())).toMessage(
                            to.exchange(), Objects.requireNonNullElse(to.routingKey(), ""), connection.session(),
                            loop().currentTimeMillis());
            message.scope(to.scope());
            // Tracking a send costs a task from the queue's event loop.
            boolean tracked = call != CoreSession.NO_RESPONSE || message.durable() || session.confirmations.isEnabled();
            if (producer.send(message, tracked ? this : null) instanceof PublishRefusal refusal) {
                failure = CoreError.of(producer.explain(refusal, message));
            }
            seal();
        }

        private void reject(CoreError error) {
            failure = error;
            seal();
        }

        @Override
        protected void complete(@Nullable BrokerError error) {
            incompleteSends--;
            if (!session.isOpen()) {
                return;
            }
            CoreError reason = error == null ? failure : CoreError.of(error);
            if (reason == null) {
                session.respond(call);
            } else if (call != CoreSession.NO_RESPONSE) {
                session.fail(call, reason);
            } else if (session.transaction.includesSends()) {
                session.transaction.setRollbackOnly(reason);
            } else if (session.confirmations.isEnabled()) {
                session.fail(call, reason);
                return; // a confirmation would report success
            } else {
                producer.onUnreportedFailure(reason);
            }
            session.confirmations.complete(number);
            checkComplete();
        }
    }
}
