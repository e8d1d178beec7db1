package io.sluicemq.broker.admin;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.api.admin.MessageAdmin;
import io.sluicemq.api.admin.MessageOperationStatus;
import io.sluicemq.api.admin.OperationRejectedException;
import io.sluicemq.api.message.BodyWriter;
import io.sluicemq.api.message.Message;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.eventloop.LoopQueries;
import io.sluicemq.broker.eventloop.LoopStorage;
import java.nio.ByteBuffer;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import org.jspecify.annotations.Nullable;

/** Stores the body of an imported message. Each method passes its work to the loop that owns the writer. */
@LoopOwned
final class UploadOperation implements MessageAdmin.BodyUpload, BodyWriter.Listener {

    private final LoopStorage storage;
    private final BodyWriter writer;
    private final BiFunction<Message, CompletableFuture<?>, CompletableFuture<MessageOperationStatus>> importer;
    private CompletableFuture<@Nullable Void> written = new CompletableFuture<>();
    private @Nullable BrokerError failure;

    UploadOperation(
            LoopStorage storage,
            BiFunction<Message, CompletableFuture<?>, CompletableFuture<MessageOperationStatus>> importer) {
        this.importer = importer;
        this.storage = storage;
        this.writer = storage.bodies().openWriter(this);
    }

    @Override
    public CompletableFuture<@Nullable Void> write(byte[] piece) {
        return LoopQueries.<@Nullable Void>start(storage.loop(), result -> {
            written = result;
            if (failure != null) {
                onFailed(failure);
            } else if (writer.write(ByteBuffer.wrap(piece))) {
                onWritable();
            }
        });
    }

    @Override
    public void onWritable() {
        written.complete(null);
    }

    @Override
    public void onFailed(BrokerError error) {
        failure = error;
        written.completeExceptionally(new OperationRejectedException(error));
    }

    @Override
    public CompletableFuture<MessageOperationStatus> finish(Message message, CompletableFuture<?> cancellation) {
        CompletableFuture<Message> result = new CompletableFuture<>();
        storage.loop().execute(() -> writer.finish(Callback.of(body -> {
            result.complete(message.withBody(body, writer.prefix()));
        }, error -> result.completeExceptionally(new OperationRejectedException(error)))));
        return result.thenCompose(
                stored -> importer.apply(stored, cancellation).whenComplete((_, _) -> stored.releaseBody()));
    }

    @Override
    public void close() {
        storage.loop().execute(writer::abort);
    }
}
