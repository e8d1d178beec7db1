package io.sluicemq.protocol.common.connection;

import io.sluicemq.api.message.Message;
import io.sluicemq.base.LoopOwned;
import org.jspecify.annotations.Nullable;

/**
 * Decides which blocked channels of a connection may be stopped, if its client can keep them in a pool. A pool hands a
 * stopped channel to any thread, which then cannot send to its own destination either.
 *
 * <p>A connection with one destination has no such thread. On any other, channels stay active until the allowance for
 * blocked publishes ends. Then only one of the channels that have several destinations is stopped. If blocked publishes
 * keep arriving, the pool has given that channel to another thread, and the stop moves on.
 */
@LoopOwned
final class ChannelStopPolicy {

    /** Finds out whether messages go to more than one destination. */
    static final class Destinations {
        private @Nullable String exchange;
        private String routingKey = "";
        private boolean several;

        void add(Message message) {
            if (exchange == null) {
                exchange = message.exchange();
                routingKey = message.routingKey();
            } else if (!several) {
                several = !exchange.equals(message.exchange()) || !routingKey.equals(message.routingKey());
            }
        }
    }

    private final Destinations destinations = new Destinations();
    private final Runnable onChanged;

    /** The parked bytes at the end of the allowance; 0 before, and once half of them have been admitted. */
    private long exhaustedAtBytes;

    private @Nullable ParkingProducer chosen;
    private int missedPublishes;

    /** @param onChanged must apply {@link #mayStop} to all blocked channels */
    ChannelStopPolicy(Runnable onChanged) {
        this.onChanged = onChanged;
    }

    boolean mayStop(ParkingProducer channel) {
        return !destinations.several || (exhaustedAtBytes > 0 && (channel == chosen || !channel.destinations.several));
    }

    void onPublish(ParkingProducer channel, Message message) {
        channel.destinations.add(message);
        if (!destinations.several) {
            destinations.add(message);
            if (destinations.several) {
                onChanged.run();
            }
        }
    }

    /** Records that a publish has reached other queues than the blocked ones, possibly because of its headers. */
    void onOvertaken(ParkingProducer channel) {
        channel.destinations.several = true;
        if (!destinations.several) {
            destinations.several = true;
            onChanged.run();
        }
    }

    /** @param blockedChannels an estimate of the publishes after which a pool has handed out each of its channels */
    void onParked(ParkingProducer channel, long parkedBytes, boolean allowanceEnded, int blockedChannels) {
        if (exhaustedAtBytes == 0 && allowanceEnded) {
            exhaustedAtBytes = parkedBytes;
        }
        if (exhaustedAtBytes > 0 && channel.destinations.several && channel != chosen
                && (chosen == null || !chosen.isOpen()
                        || (chosen.isFlowConfirmed() && ++missedPublishes > blockedChannels))) {
            chosen = channel;
            missedPublishes = 0;
            onChanged.run();
        }
    }

    void onUnparked(long parkedBytes) {
        if (exhaustedAtBytes > 0 && parkedBytes <= exhaustedAtBytes / 2) {
            exhaustedAtBytes = 0;
            chosen = null;
            onChanged.run();
        }
    }
}
