package io.sluicemq.api.session;

import io.sluicemq.api.Callback;
import io.sluicemq.api.Completion;
import io.sluicemq.api.message.Message;
import io.sluicemq.base.LoopOwned;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** A session's access to the message that each topic of its virtual host keeps for new subscribers. */
@LoopOwned
public interface RetainedMessages {
    /**
     * Messages in the order of their routing keys. The receiver must release their bodies.
     *
     * @param next the key from which to continue; null at the end
     */
    record Batch(List<Message> messages, @Nullable String next) {}

    /** Returns false if {@link #create} must precede {@link #put}. */
    boolean exists();

    void create(Callback<@Nullable Void> callback);

    /**
     * Replaces the message of a topic with a persistent copy, or removes it if the body is empty. The completion gets
     * a pending step, which fails if the user may not publish to the topic or if the topic is one too many.
     */
    void put(Message message, Completion completion);

    /**
     * Reads the next messages that a subscription matches. The batch is empty if the user may not subscribe.
     *
     * @param from the lowest routing key to read; empty to start
     */
    void find(String bindingKey, String from, Consumer<Batch> callback);
}
