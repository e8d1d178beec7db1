package io.sluicemq.api.link;

import io.sluicemq.api.Completion;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.producer.Producer;
import io.sluicemq.base.LoopOwned;
import java.util.List;

/** The receiving end of a link. It stores messages in order, each with its sequence number. */
@LoopOwned
public interface InboundSequence {

    /** Returns the highest number that was durable when the sequence was opened; 0 if there is none. */
    default long highWaterMark() {
        return 0;
    }

    /** Returns whether a full destination rejects messages, instead of only withholding credit. */
    default boolean mayReject() {
        return false;
    }

    /**
     * Lets topic messages overdraw full subscriptions instead of blocking the link. The caller must make the sender hold
     * back the {@link #heldTopics}.
     *
     * @param maxInTransit the most messages that the sender has in transit
     * @param onChanged runs when these topics may have changed, possibly during this call or {@link #publish}
     */
    default void isolateTopics(int maxInTransit, Runnable onChanged) {}

    /** Returns the patterns of the topics whose subscriptions are full. */
    default List<String> heldTopics() {
        return List.of();
    }

    /** Describes the {@link #heldTopics} and the limits that block them; empty if there are none. */
    default String describeHeldTopics() {
        return "";
    }

    /**
     * Publishes a message and spends one message of the producer's credit. The caller seals the completion, which fails
     * only if the message was not stored. After a failure all later messages of a named sequence fail too.
     *
     * @param number above all earlier numbers; 0 if the message has none
     */
    void publish(Message message, long number, Completion completion, Producer producer);

    /**
     * Fails the messages that are not yet stored. Idempotent.
     *
     * @param forgetMark whether the sender has reported that nothing is in doubt
     */
    default void close(boolean forgetMark) {}
}
