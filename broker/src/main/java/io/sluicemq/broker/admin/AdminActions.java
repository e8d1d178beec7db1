package io.sluicemq.broker.admin;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.api.Completion;
import io.sluicemq.api.admin.AdminCaller;
import io.sluicemq.api.admin.AdminPublishRequest;
import io.sluicemq.api.admin.BrokerAdmin.GetMode;
import io.sluicemq.api.admin.MessageMoveResult;
import io.sluicemq.api.admin.MessageView;
import io.sluicemq.api.admin.MoveTarget;
import io.sluicemq.api.admin.OperationRejectedException;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageFilter;
import io.sluicemq.api.producer.PublishRefusal;
import io.sluicemq.api.producer.PublishResult;
import io.sluicemq.api.session.Broker;
import io.sluicemq.api.session.Broker.SessionSpec;
import io.sluicemq.api.session.BrokerSession;
import io.sluicemq.base.Loop;
import io.sluicemq.broker.eventloop.LoopContext;
import io.sluicemq.broker.eventloop.RoutingResult;
import io.sluicemq.broker.session.ServerSession;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;

/**
 * Runs each admin action in its own short-lived session, with the requesting user's permissions. Immutable; may be
 * called from any thread.
 *
 * <p>Invariant: the session is closed exactly once, when the action's future completes or is cancelled.
 */
final class AdminActions {

    /** The protocol name of admin sessions. */
    private static final String PROTOCOL = "HTTP";

    private static final long BLOCK_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(10);

    private final Broker engine;
    private final LoopContext[] contexts;
    private final AdminMessageFactory messageFactory;

    AdminActions(Broker engine, LoopContext[] contexts, AdminMessageFactory messageFactory) {
        this.engine = engine;
        this.contexts = contexts;
        this.messageFactory = messageFactory;
    }

    /** One action in progress. */
    static final class AdminAction<T> implements ServerSession.AdminListener {

        private final CompletableFuture<T> future;
        /** The reason of the resource alarm that blocks the session, or null. */
        private String alarm;
        private ServerSession session;

        AdminAction(CompletableFuture<T> future) {
            this.future = future;
        }

        ServerSession session() {
            return session;
        }

        Loop loop() {
            return session.loop();
        }

        boolean isDone() {
            return future.isDone();
        }

        void done(T result) {
            future.complete(result);
        }

        void failed(BrokerError error) {
            future.completeExceptionally(new OperationRejectedException(error));
        }

        /** Runs a step; an unexpected exception fails the action. */
        void guarded(Runnable step) {
            try {
                step.run();
            } catch (RuntimeException | Error e) {
                future.completeExceptionally(e);
            }
        }

        /** Returns a callback that continues with {@code next} on success. */
        <R> Callback<R> then(java.util.function.Consumer<R> next) {
            return new Callback<>() {
                @Override
                public void onSuccess(R result) {
                    guarded(() -> next.accept(result));
                }

                @Override
                public void onFailure(BrokerError error) {
                    AdminAction.this.failed(error);
                }
            };
        }

        String alarm() {
            return alarm;
        }

        boolean failIfAlarm() {
            if (alarm != null) {
                failed(new BrokerError.Unavailable(alarm));
            }
            return alarm != null;
        }

        @Override
        public void onCloseRequested(String reason) {
            failed(new BrokerError.Unavailable(reason));
        }

        @Override
        public void onResourceAlarm(String reason) {
            alarm = reason;
        }

        @Override
        public void onResourceAlarmCleared() {
            alarm = null;
        }
    }

    <T> CompletableFuture<T> runAs(AdminCaller actor, String virtualHost,
            BiConsumer<BrokerSession, Callback<T>> operation) {
        return begin(actor, virtualHost, action -> operation.accept(action.session(), action.then(action::done)));
    }

    private <T> CompletableFuture<T> begin(
            AdminCaller actor, String virtualHost, java.util.function.Consumer<AdminAction<T>> operation) {
        CompletableFuture<T> future = new CompletableFuture<>();
        AdminAction<T> action = new AdminAction<>(future);
        LoopContext context = contexts[Math.floorMod(actor.peer().hashCode(), contexts.length)];
        SessionSpec spec = new SessionSpec(
                virtualHost, actor.user(), PROTOCOL + " " + actor.peer(), PROTOCOL, "", action);
        context.loop.execute(() -> action.guarded(() -> engine.connect(spec, context.loop, new Callback<>() {
            @Override
            public void onSuccess(BrokerSession session) {
                action.session = (ServerSession) session;
                future.whenComplete((result, failure) -> context.loop.execute(() -> end(action.session)));
                if (!action.isDone()) {
                    action.guarded(() -> operation.accept(action));
                }
            }

            @Override
            public void onFailure(BrokerError error) {
                action.failed(error);
            }
        })));
        return future;
    }

    /** Rejecting blocked publishes is safe here: the caller never received a confirm for them. */
    private static void end(ServerSession session) {
        session.producers().admission().rejectBlocked(0);
        session.close(ignoreResult());
    }

    private static Callback<Void> ignoreResult() {
        return new Callback<>() {
            @Override
            public void onSuccess(Void result) {}

            @Override
            public void onFailure(BrokerError error) {}
        };
    }

    CompletableFuture<Void> pause(AdminCaller actor, String virtualHost, String queue, boolean paused) {
        return begin(actor, virtualHost,
                action -> action.session().topology().pauseQueue(queue, paused, action.then(action::done)));
    }

    CompletableFuture<Integer> publish(AdminCaller actor, String virtualHost, AdminPublishRequest publication) {
        return begin(actor, virtualHost, action -> {
            Message message = messageFactory.message(publication);
            // Routing applies the alarms to the message. A request fails instead of waiting for them to clear.
            if (action.session().producers().isResourceAlarmActive()
                    && action.session().producers().route(message) instanceof RoutingResult
                    && action.failIfAlarm()) {
                return;
            }
            long max = action.session().producers().maxMessageBytes();
            if (message.body().length > max) {
                action.session().producers().onMessageTooLarge();
                action.failed(
                        new BrokerError.LimitReached("bytes of a message", actor.user().name(), virtualHost, max));
                return;
            }
            int[] reached = new int[1];
            Loop.Timer timeout = action.loop().schedule(BLOCK_TIMEOUT_NANOS,
                    () -> action.session().producers().admission().rejectBlocked(BLOCK_TIMEOUT_NANOS));
            Completion stored = new Completion(action.loop()) {
                @Override
                protected void complete(BrokerError rejection) {
                    timeout.cancel();
                    if (rejection == null) {
                        action.done(reached[0]);
                    } else {
                        action.failed(rejection);
                    }
                }
            };
            PublishResult result = action.session().producers().publish(message, stored, null);
            reached[0] = result.queueCount();
            if (result instanceof PublishRefusal refusal) {
                action.failed(refusal == PublishRefusal.NO_ACCESS
                        ? action.session().producers().checkPublishAccess(publication.exchange(), publication.routingKey())
                        : publishError(publication.exchange(), virtualHost, refusal));
            }
            stored.seal();
        });
    }

    private static BrokerError publishError(String exchange, String virtualHost, PublishRefusal refusal) {
        if (refusal == PublishRefusal.MATCHING_LIMIT) {
            return new BrokerError.LimitReached("matching work", exchange, virtualHost, MessageFilter.MAX_COST);
        }
        return refusal == PublishRefusal.NO_EXCHANGE
                ? new BrokerError.NotFound(BrokerError.Kind.EXCHANGE, exchange, virtualHost)
                : new BrokerError.NotAllowed(
                        BrokerError.Kind.EXCHANGE, exchange, virtualHost, "cannot publish to an internal exchange");
    }

    CompletableFuture<List<MessageView>> get(
            AdminCaller actor, String virtualHost, String queue, int max, GetMode mode, int maxBodyBytes) {
        return begin(actor, virtualHost, action -> new GetOperation(action, queue, max, mode, maxBodyBytes).next());
    }

    CompletableFuture<List<MessageView>> browse(
            AdminCaller actor, String virtualHost, String queue, int max, int maxBodyBytes) {
        return begin(actor, virtualHost, action -> new BrowseOperation(action, queue, max, maxBodyBytes).start());
    }

    CompletableFuture<MessageMoveResult> move(AdminCaller actor, String virtualHost, String queue, long max,
            MoveTarget to) {
        return begin(actor, virtualHost, action -> new MoveOperation(action, queue, max, to).start());
    }
}
