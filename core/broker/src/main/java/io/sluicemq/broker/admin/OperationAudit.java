package io.sluicemq.broker.admin;

import io.sluicemq.api.admin.MessageAction;
import io.sluicemq.api.admin.MessageOperationStatus;
import io.sluicemq.api.admin.MessageSelection;
import io.sluicemq.base.CountFormat;
import io.sluicemq.base.LogSanitizer;
import io.sluicemq.base.LoopOwned;
import java.util.Locale;
import java.util.function.Consumer;

/** Records an operation on messages twice: its start, which a crash may follow, and its result. */
@LoopOwned
public final class OperationAudit {

    private static final int MAX_CHARACTERS = 150;

    private final String selection;
    private final MessageAction messageAction;
    private final Consumer<String> log;
    private boolean started;

    /** @param log receives a text that the name of the queue completes */
    public OperationAudit(String selection, MessageAction messageAction, Consumer<String> log) {
        this.selection = selection;
        this.messageAction = messageAction;
        this.log = log;
    }

    /** The first report precedes the first change, and follows the authorization. */
    public void onProgress(MessageOperationStatus status) {
        if (started || messageAction.preview() || messageAction.kind() == MessageAction.Kind.COUNT) {
            return;
        }
        started = true;
        String exchange = messageAction.exchange().isEmpty() ? "" : " to exchange '" + messageAction.exchange() + "'";
        String key = messageAction.routingKey().isEmpty()
                ? ""
                : (exchange.isEmpty() ? " to queue '" : " with key '") + messageAction.routingKey() + "'";
        log.accept("started to " + messageAction.kind().label() + " messages"
                + selection + exchange + key + " from the queue");
    }

    static String describe(MessageSelection selection) {
        return quote(" matching ", selection.selector()) + quote(" with the IDs ", String.join(",", selection.ids()));
    }

    /** Returns the label and the sanitized text, or nothing for an empty text. */
    public static String quote(String label, String text) {
        return text.isEmpty() ? "" : label + "\"" + LogSanitizer.sanitize(text, MAX_CHARACTERS) + "\"";
    }

    public void onEnd(MessageOperationStatus result) {
        if (messageAction.preview() && messageAction.kind() == MessageAction.Kind.REPLAY && result.error() == null) {
            // The preview reveals messages that have left the queue.
            log.accept("previewed a replay of messages" + selection + " from the queue");
        } else if (started) {
            log.accept(result.state().name().toLowerCase(Locale.ROOT) + " the " + messageAction.kind().label()
                    + " operation after " + CountFormat.format(result.processed(), "message") + " of the queue");
        }
    }
}
