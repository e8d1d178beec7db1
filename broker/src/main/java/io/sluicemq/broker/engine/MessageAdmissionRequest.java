package io.sluicemq.broker.engine;

import io.sluicemq.api.Message;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.flow.CapacityAccount;
import io.sluicemq.broker.flow.ExchangeUsageCharge;

/** An admission request for a single message. Owned by the submitting loop. */
@LoopOwned
abstract class MessageAdmissionRequest extends AdmissionRequest {

    private final LoopContext context;
    private final Message message;
    private final CapacityAccount exchange;

    /** @param exchange the exchange's account, or null */
    MessageAdmissionRequest(LoopContext context, Message message, QueueProxy[] targets, CapacityAccount exchange) {
        super(targets, exchanges(exchange));
        this.context = context;
        this.message = message;
        this.exchange = exchange;
    }

    final Message message() {
        return message;
    }

    /** Attaches the exchange charge to the message and returns which targets have capacity reserved. */
    final boolean[] takeReserved() {
        QueueProxy[] targets = targets();
        boolean[] reserved = new boolean[targets.length];
        for (int i = 0; i < reserved.length; i++) {
            reserved[i] = isReserved(i);
        }
        if (exchange != null && targets.length > 0) {
            message.charge(new ExchangeUsageCharge(exchange, message.sizeBytes(), targets.length));
        }
        return reserved;
    }

    @Override
    final long bytes(int target) {
        return message.sizeBytes();
    }

    @Override
    final long messages(int target) {
        return 1;
    }

    @Override
    final long bytesFor(QueueProxy target) {
        return message.sizeBytes();
    }

    @Override
    final long messagesFor(QueueProxy target) {
        return 1;
    }

    @Override
    final long exchangeBytes(CapacityAccount account) {
        return account == exchange ? ExchangeUsageCharge.bytes(message.sizeBytes(), targets().length) : 0;
    }

    @Override
    final long exchangeMessages(CapacityAccount account) {
        return account == exchange && targets().length > 0 ? 1 : 0;
    }

    @Override
    final void onBlockTimeout(CapacityAccount account) {
        context.counters.refusedByPolicy++;
        account.recordRejected();
        onRejected(account.blockTimeoutError());
    }

    @Override
    final long memoryBytes() {
        return message.sizeBytes();
    }

    @Override
    final void onDropped(int target, CapacityAccount full) {
        context.counters.droppedByPolicy++;
        full.recordDropped();
    }

    @Override
    final QueueProxy[] onDropped(CapacityAccount full) {
        context.counters.droppedByPolicy++;
        full.recordDropped();
        return RoutingResult.EMPTY.targets();
    }
}
