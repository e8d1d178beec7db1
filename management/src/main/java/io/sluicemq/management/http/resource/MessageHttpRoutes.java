package io.sluicemq.management.http.resource;

import io.sluicemq.api.admin.BrokerAdmin;
import io.sluicemq.api.admin.BrokerAdmin.GetMode;
import io.sluicemq.api.admin.MessageAdmin;
import io.sluicemq.api.admin.MessageAdmin.Browse;
import io.sluicemq.api.admin.MessageAdmin.Page;
import io.sluicemq.api.admin.MessageSelection;
import io.sluicemq.api.admin.MessageState;
import io.sluicemq.api.admin.MessageView;
import io.sluicemq.api.message.DecodedMessage;
import io.sluicemq.api.message.PortableMessage.Body;
import io.sluicemq.api.users.AdminRole;
import io.sluicemq.base.AuditLogger;
import io.sluicemq.base.ImmutableCopy;
import io.sluicemq.base.LogEvent;
import io.sluicemq.base.resource.Resource;
import io.sluicemq.management.http.route.ApiException;
import io.sluicemq.management.http.route.ApiJson;
import io.sluicemq.management.http.route.ApiRequest;
import io.sluicemq.management.http.route.ApiResponse;
import io.sluicemq.management.http.route.HttpRoute;
import io.sluicemq.management.http.route.ManagementShares.Lease;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.time.Duration;
import java.util.Arrays;
import java.util.Enumeration;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.LongFunction;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.node.ObjectNode;

/** HTTP routes that read a queue's messages. They decode bodies on the request's thread, never on an event loop. */
public final class MessageHttpRoutes {

    static final String QUEUE = "/api/queues/{vhost}/{name}";
    static final String SELECTION = "`selector`, `ids`, `states`";

    private static final int MAX_MESSAGES = 1000;
    private static final int MAX_BODY_BYTES = 1 << 20;
    private static final int DEFAULT_BODY_BYTES = 50_000;
    private static final int PIECE_BYTES = 256 << 10;
    private static final int EXPORT_PAGE_BYTES = 512 << 10;

    /** A download holds a few pieces of its body, and an export its first and its current page. */
    private static final int DOWNLOAD_BYTES = 4 * PIECE_BYTES;
    private static final int EXPORT_BYTES = 2 * (EXPORT_PAGE_BYTES + ExportedMessageCodec.FIRST_LINE_BYTES);

    private static final long SETTLE_TIMEOUT_SECONDS = 10;

    /** A request with a cursor ends after about this time, so that its client can report progress. */
    private static final Duration PAGE_DURATION = Duration.ofSeconds(2);

    private static final String BODY = "`encoding` (auto or base64), `truncate` (bytes of each body)";

    private final BrokerAdmin broker;

    public MessageHttpRoutes(BrokerAdmin broker) {
        this.broker = broker;
    }

    public List<HttpRoute> routes() {
        return List.of(
                HttpRoute.post(QUEUE + "/get", AdminRole.OPERATOR, "Consumes messages from a queue",
                        "`count` (1 to 1000), `ackmode` (ack_requeue_true, ack_requeue_false, reject_requeue_true or"
                                + " reject_requeue_false), " + BODY,
                        this::get),
                HttpRoute.post(QUEUE + "/browse", AdminRole.OPERATOR, "Returns messages without consuming them",
                        SELECTION + ", `count` (1 to 1000), `after` (a cursor), `offset`, " + BODY, this::browse),
                HttpRoute.get(QUEUE + "/messages/{id}/body", AdminRole.OPERATOR, "Downloads a message's body",
                        this::download),
                HttpRoute.post(QUEUE + "/export", AdminRole.OPERATOR, "Exports messages as JSON Lines",
                        SELECTION + ", `after` (a cursor), `from_position` (in the journal)", this::export));
    }

    static MessageSelection selection(ApiRequest call) {
        MessageSelection selection =
                MessageSelection.matching(call.text("selector", "")).withIds(ImmutableCopy.ofSet(call.texts("ids")));
        List<String> labels = Arrays.stream(MessageState.values()).map(MessageState::label).toList();
        Set<MessageState> states = call.texts("states").stream().map(label -> Arrays.stream(MessageState.values())
                .filter(each -> each.label().equals(label)).findAny()
                .orElseThrow(() -> ApiException.unknown("state", label, labels))).collect(Collectors.toSet());
        return states.isEmpty() ? selection : selection.in(states);
    }

    private ApiResponse get(ApiRequest call) {
        GetMode mode = switch (call.text("ackmode", "ack_requeue_true")) {
            case "ack_requeue_true", "reject_requeue_true" -> GetMode.REQUEUE;
            case "ack_requeue_false" -> GetMode.ACCEPT;
            case "reject_requeue_false" -> GetMode.REJECT;
            default ->
                throw ApiException.badRequest("ackmode is '" + call.text("ackmode")
                        + "': expected one of ack_requeue_true, ack_requeue_false, reject_requeue_true,"
                        + " reject_requeue_false");
        };
        var refused = new AtomicBoolean();
        Fetcher fetcher = (maxBytes, recipient) -> broker.get(call.actor(), call.virtualHost(), call.path("name"),
                count(call), mode, bytesToLoad(call), maxBytes, views -> {
                    refused.set(lacksMemory(views, count(call), maxBytes));
                    return refused.get() ? CompletableFuture.completedFuture(false) : recipient.apply(views);
                });
        try {
            return mode == GetMode.REQUEUE
                    ? messages(call, maxBytes -> fetcher.fetch(maxBytes, _ -> CompletableFuture.completedFuture(true)),
                            views -> views, _ -> false, null)
                    : consume(call, fetcher);
        } catch (ApiException e) {
            throw refused.get() ? call.exhausted(Resource.HTTP_RESPONSE_MEMORY) : e;
        }
    }

    /** A {@code get} whose messages return to their queue if they are fewer only because memory is short. */
    private interface Fetcher {
        CompletableFuture<List<MessageView>> fetch(
                long maxBytes, Function<List<MessageView>, CompletableFuture<Boolean>> recipient);
    }

    /** Whether the user's share has ended a {@code get}, which its client would mistake for the end of the queue. */
    private static boolean lacksMemory(List<MessageView> views, int count, long maxBytes) {
        return maxBytes < MessageAdmin.MAX_PAGE_BYTES && views.size() < count && memoryBytes(views) >= maxBytes
                && views.getLast().remaining() > 0;
    }

    private static long memoryBytes(List<MessageView> views) {
        return views.stream().mapToLong(each -> each.message().memoryBytes()).sum();
    }

    /** Removes the messages only after the client has been sent them, so that an aborted response loses none. */
    private ApiResponse consume(ApiRequest call, Fetcher fetcher) {
        var fetched = new CompletableFuture<List<MessageView>>();
        var sent = new CompletableFuture<Boolean>();
        var settled = new CompletableFuture<Boolean>();
        ApiResponse.BodyWriter body = Objects.requireNonNull(messages(call, maxBytes -> {
            fetcher.fetch(maxBytes, views -> fetched.complete(views) ? sent : CompletableFuture.completedFuture(false))
                    .whenComplete((_, failure) -> {
                        settled.complete(true);
                        if (failure != null) {
                            fetched.completeExceptionally(failure);
                        }
                    });
            return fetched;
        }, views -> views, _ -> false, null).writer());
        return ApiResponse.chunkedJson(new ApiResponse.ConfirmedBody() {
            @Override
            public void writeTo(OutputStream out) throws IOException {
                body.writeTo(out);
            }

            /** If the removal fails now, the client has the messages and they are delivered again. */
            @Override
            public void onSent(boolean complete) {
                sent.complete(complete);
                settled.completeOnTimeout(false, SETTLE_TIMEOUT_SECONDS, TimeUnit.SECONDS).join();
            }
        });
    }

    private ApiResponse browse(ApiRequest call) {
        String after = call.textOrNull("after");
        Browse request = new Browse(selection(call).first(count(call)), Objects.requireNonNullElse(after, ""),
                call.bodyNumber("offset", 0, Integer.MAX_VALUE, 0), 0, bytesToLoad(call),
                after == null ? Duration.ofDays(1) : PAGE_DURATION);
        // Without a cursor, the client could not tell that a page has ended early.
        Predicate<Page> endedEarly =
                page -> after == null && page.next() != null && page.messages().size() < count(call);
        return messages(call, maxBytes -> browse(call, request.upTo(maxBytes)), Page::messages, endedEarly,
                after == null
                        ? null
                        : page -> ApiJson.object().put("next", page.next()).put("examined", page.examined())
                                .put("unreadable", page.unreadable()));
    }

    private CompletableFuture<Page> browse(ApiRequest call, Browse request) {
        return broker.browse(call.actor(), call.virtualHost(), call.path("name"), request);
    }

    private static int count(ApiRequest call) {
        return (int) call.bodyNumber("count", 1, MAX_MESSAGES, 1);
    }

    private static int truncate(ApiRequest call) {
        return (int) call.bodyNumber("truncate", 0, MAX_BODY_BYTES, DEFAULT_BODY_BYTES);
    }

    private static int bytesToLoad(ApiRequest call) {
        return MessageJsonCodec.bytesToLoad(truncate(call));
    }

    /**
     * Validates the request first, because {@code read} may remove the messages from their queue.
     *
     * @param read is given the memory that the user's share has for messages
     * @param endedEarly whether to read again, once the memory for a full page is available
     * @param envelope returns the object that has the messages as its {@code items}; null for a plain array
     */
    private <T> ApiResponse messages(
            ApiRequest call, LongFunction<CompletableFuture<T>> read, Function<T, List<MessageView>> items,
            Predicate<T> endedEarly, @Nullable Function<T, ObjectNode> envelope) {
        boolean base64 = switch (call.text("encoding", "auto")) {
            case "auto" -> false;
            case "base64" -> true;
            default -> throw ApiException.badRequest("encoding is '" + call.text("encoding")
                    + "': expected auto or base64");
        };
        // The last message may exceed the page, and one message at a time is encoded.
        long spareBytes = 2L * bytesToLoad(call);
        Lease memory = call.acquire(Resource.HTTP_RESPONSE_MEMORY, spareBytes);
        try {
            long maxBytes = memory.acquireUpTo(MessageAdmin.MAX_PAGE_BYTES);
            T loaded = call.await(read.apply(Math.max(1, maxBytes)));
            if (maxBytes < MessageAdmin.MAX_PAGE_BYTES && endedEarly.test(loaded)) {
                loaded = null;
                memory.resize(0).acquire(spareBytes + MessageAdmin.MAX_PAGE_BYTES, call.maxWaitNanos());
                loaded = call.await(read.apply(MessageAdmin.MAX_PAGE_BYTES));
            }
            T result = loaded;
            memory.resize(spareBytes / 2 + memoryBytes(items.apply(result)));
            return respondChunked(memory, ApiResponse.JSON,
                    out -> ApiJson.writeItems(out, envelope == null ? null : envelope.apply(result),
                            items.apply(result),
                            each -> MessageJsonCodec.json(each, base64, truncate(call))));
        } catch (RuntimeException e) {
            memory.close();
            throw e;
        }
    }

    private interface ResultWriter<T> {
        void write(T result, OutputStream out) throws IOException;
    }

    private static <T> ApiResponse respondChunked(
            ApiRequest call, long memoryBytes, String contentType, Supplier<CompletableFuture<T>> read,
            ResultWriter<T> writer) {
        Lease memory = call.acquire(Resource.HTTP_RESPONSE_MEMORY, memoryBytes);
        try {
            T result = call.await(read.get());
            return respondChunked(memory, contentType, out -> writer.write(result, out));
        } catch (RuntimeException e) {
            memory.close();
            throw e;
        }
    }

    /** Holds the memory until the response has been written. A later failure aborts the response. */
    static ApiResponse respondChunked(Lease memory, String contentType, ApiResponse.BodyWriter writer) {
        return ApiResponse.chunked(contentType, out -> {
            try (memory) {
                writer.writeTo(out);
            } catch (ApiException e) {
                throw new IOException(e.getMessage(), e);
            }
        });
    }

    private CompletableFuture<MessageView> readBody(ApiRequest call, String id, int from) {
        Browse request = new Browse(
                MessageSelection.ALL.withIds(Set.of(id)).first(1), "", 0, from, PIECE_BYTES, Duration.ofDays(1));
        return browse(call, request).thenApply(page -> page.messages().stream().findFirst().orElseThrow(
                () -> ApiException.notFound("no message '" + id + "' in queue '" + call.path("name") + "'")));
    }

    /** Returns the pieces of a body that follow the one in the view. Fails if the message leaves the queue. */
    private Enumeration<byte[]> remainingPieces(ApiRequest call, MessageView view) {
        return new Enumeration<>() {
            private int offset = view.message().bodyBytes();

            @Override
            public boolean hasMoreElements() {
                return offset < view.bodyBytes();
            }

            @Override
            public byte[] nextElement() {
                call.restartTimeout();
                byte[] piece = call.await(readBody(call, view.id(), offset)).message().body();
                offset += piece.length;
                return piece;
            }
        };
    }

    private ApiResponse download(ApiRequest call) {
        return respondChunked(call, DOWNLOAD_BYTES, "application/octet-stream",
                () -> readBody(call, call.path("id"), 0),
                (view, out) -> {
                    DecodedMessage decoded = view.message().format().decode(view.message(), view.bodyBytes(), 0);
                    if (decoded.wholeBody() instanceof DecodedMessage.BodyCopier copier) {
                        copier.copy(new PieceInputStream(view.message().body(), remainingPieces(call, view)), out);
                    } else {
                        Body.Data data = MessageJsonCodec.content(view, decoded.portable().body());
                        out.write(data.bytes(), data.from(), data.length());
                    }
                }).withHeader("Content-Disposition", "attachment");
    }

    private static final class PieceInputStream extends InputStream {
        private final Enumeration<byte[]> pieces;
        private ByteArrayInputStream piece;

        PieceInputStream(byte[] first, Enumeration<byte[]> others) {
            this.piece = new ByteArrayInputStream(first);
            this.pieces = others;
        }

        private ByteArrayInputStream current() {
            if (piece.available() == 0 && pieces.hasMoreElements()) {
                piece = new ByteArrayInputStream(pieces.nextElement());
            }
            return piece;
        }

        @Override
        public int read() {
            return current().read();
        }

        @Override
        public int read(byte[] target, int offset, int length) {
            return current().read(target, offset, length);
        }
    }

    private ApiResponse export(ApiRequest call) {
        String after = call.textOrNull("after");
        MessageSelection selection = selection(call).first(MAX_MESSAGES)
                .storedFrom(call.bodyNumber("from_position", 0, Long.MAX_VALUE, 0));
        Function<String, CompletableFuture<Page>> read = cursor -> browse(
                call, new Browse(selection, cursor, 0, 0, ExportedMessageCodec.FIRST_LINE_BYTES, PAGE_DURATION,
                        EXPORT_PAGE_BYTES));
        long endNanos = System.nanoTime() + PAGE_DURATION.toNanos();
        Supplier<CompletableFuture<Page>> first = () -> read.apply(Objects.requireNonNullElse(after, ""));
        return respondChunked(call, EXPORT_BYTES, "application/jsonl", first, (start, out) -> {
            AuditLogger.logChange(LogEvent.ADMIN_ACTION, call.actor().toString(), "exported messages of the queue '"
                    + call.path("name") + "' in vhost '" + call.virtualHost() + "'");
            BooleanSupplier mustEnd = () -> after != null && System.nanoTime() - endNanos > 0;
            String next = export(call, start, mustEnd, out);
            while (next != null && !mustEnd.getAsBoolean()) {
                call.restartTimeout();
                next = export(call, call.await(read.apply(next)), mustEnd, out);
            }
            if (after != null) {
                writeLine(ApiJson.object().put("next", next), out);
            }
        });
    }

    /** Returns the cursor after the messages that it has written, or null at the end of the queue. */
    private @Nullable String export(ApiRequest call, Page page, BooleanSupplier mustEnd, OutputStream out)
            throws IOException {
        if (page.unreadable() > 0) {
            throw new IOException("a message cannot be read from the journal");
        }
        for (MessageView view : page.messages()) {
            writeLine(ExportedMessageCodec.json(view), out);
            for (Enumeration<byte[]> pieces = remainingPieces(call, view); pieces.hasMoreElements();) {
                writeLine(ApiJson.object().put("body", pieces.nextElement()), out);
            }
            if (mustEnd.getAsBoolean()) {
                return view.cursor();
            }
        }
        return page.next();
    }

    private static void writeLine(ObjectNode json, OutputStream out) throws IOException {
        out.write(ApiJson.bytes(json));
        out.write('\n');
    }
}
