package io.sluicemq.broker.admin;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.api.admin.MessageAdmin;
import io.sluicemq.api.admin.MessageView;
import io.sluicemq.api.message.Message;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.queue.MessageScan.Match;
import io.sluicemq.broker.queue.MessageScan.Slice;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Collects one page of a queue's messages for an admin request. Owned by the session's loop. */
@LoopOwned
final class BrowseOperation {

    private static final int MAX_SLICE = 1000;

    private final AdminActions.AdminAction<MessageAdmin.Page> action;
    private final MessageAdmin.Browse request;
    private final MessageCursor messages;
    private final long startNanos;
    private final ArrayDeque<Match> unloaded = new ArrayDeque<>();
    private final List<MessageView> views = new ArrayList<>();
    private @Nullable String next;
    private long omitted;
    private long bytes;
    private long examined;
    private long unreadable;

    BrowseOperation(AdminActions.AdminAction<MessageAdmin.Page> action, String queue, MessageAdmin.Browse request) {
        this.action = action;
        this.request = request;
        this.messages = new MessageCursor(action.session(), queue, request.selection(), request.after(), false);
        this.startNanos = action.loop().nanoTime();
    }

    void fetch() {
        long missing = Math.min(MAX_SLICE, request.selection().limit() - views.size()) + request.offset() - omitted;
        messages.next(Math.clamp(missing, 1, MAX_SLICE), slice -> action.guarded(() -> onSlice(slice)));
    }

    private void onSlice(Slice slice) {
        examined += slice.examined();
        unreadable += slice.unreadable();
        next = slice.cursor();
        unloaded.addAll(slice.matches());
        for (; omitted < request.offset() && !unloaded.isEmpty(); omitted++) {
            unloaded.remove().release();
        }
        if (slice.error() instanceof BrokerError error) {
            action.failed(error);
        }
        loadNext();
    }

    private void loadNext() {
        if (!unloaded.isEmpty() && (action.isDone() || bytes >= request.maxBytes())) {
            next = views.isEmpty() ? null : views.getLast().cursor();
            unloaded.forEach(Match::release);
            unloaded.clear();
        }
        if (unloaded.poll() instanceof Match match) {
            action.session().context().storage().bodies().loadPart(match.message(), request.bodyFrom(),
                    request.maxBodyBytes(),
                    Callback.of(message -> onLoaded(match, message), _ -> onLoaded(match, null)));
            match.release();
        } else if (next == null || action.isDone() || bytes >= request.maxBytes()
                || views.size() >= request.selection().limit()
                || (omitted == request.offset()
                        && action.loop().nanoTime() - startNanos >= request.maxDuration().toNanos())) {
            action.done(new MessageAdmin.Page(List.copyOf(views), next, examined, unreadable));
        } else {
            fetch();
        }
    }

    private void onLoaded(Match match, @Nullable Message message) {
        if (message == null) {
            unreadable++;
        } else {
            bytes += message.memoryBytes();
            views.add(new MessageView(match.id(), match.cursor(), match.state(), message, match.message().bodyBytes(),
                    match.redelivered(), match.deliveryCount(), 0));
        }
        action.loop().execute(() -> action.guarded(this::loadNext));
    }
}
