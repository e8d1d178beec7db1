package io.sluicemq.protocol.amqp010;

import io.sluicemq.api.Callback;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.producer.PublishResult;
import io.sluicemq.api.session.XaId;
import io.sluicemq.api.session.XaResult;
import io.sluicemq.api.session.XaSession;
import io.sluicemq.api.session.XaSession.EndMode;
import io.sluicemq.api.session.XaSession.StartMode;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.amqp010.codec.EncodedStruct;
import io.sluicemq.protocol.amqp010.codec.MalformedInputException;
import io.sluicemq.protocol.amqp010.codec.StructBuilder;
import io.sluicemq.protocol.amqp010.codec.StructType;
import io.sluicemq.protocol.common.connection.TransactionalPublisher;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Translates a session's dtx commands to XA requests (spec, class dtx). Work outside a branch is not transactional. */
@LoopOwned
final class DtxCommands implements TransactionalPublisher {

    private final Amqp010Session session;
    private @Nullable XaSession xa;
    private boolean selected;

    DtxCommands(Amqp010Session session) {
        this.session = session;
    }

    XaSession xa() {
        if (xa == null) {
            xa = session.connection().session().openXa();
        }
        return xa;
    }

    /** Returns the branch that transfers and accepts belong to. */
    @Nullable
    XaId current() {
        return xa == null ? null : xa.current();
    }

    /** Requires a {@link #current} branch. */
    @Override
    public PublishResult publish(Message message) {
        return xa().publish(Objects.requireNonNull(current()), message);
    }

    void execute(long id, EncodedStruct command) {
        switch (command.type()) {
            case DTX_SELECT -> {
                selected = true;
                session.complete(id);
            }
            case DTX_START -> start(id, xid(command), command.has("join"), command.has("resume"));
            case DTX_END -> end(id, xid(command), command.has("fail"), command.has("suspend"));
            case DTX_PREPARE -> xa().prepare(xid(command), status(id));
            case DTX_COMMIT -> xa().commit(xid(command), command.has("one-phase"), status(id));
            case DTX_ROLLBACK -> xa().rollback(xid(command), status(id));
            case DTX_FORGET -> xa().forget(xid(command), completion(id));
            case DTX_SET_TIMEOUT -> xa().setTimeout(xid(command), command.number("timeout") * 1000, completion(id));
            case DTX_GET_TIMEOUT -> xa().getTimeout(xid(command), request(id, millis -> onTimeout(id, millis)));
            case DTX_RECOVER -> xa().recover(request(id, xids -> onRecovered(id, xids)));
            default -> session.fail(id, ExecutionError.COMMAND_INVALID, "unexpected " + command.type());
        }
    }

    private void start(long id, XaId xid, boolean join, boolean resume) {
        if (!selected) {
            session.fail(id, ExecutionError.ILLEGAL_STATE, "dtx.start before dtx.select");
        } else if (join && resume) {
            session.fail(id, ExecutionError.COMMAND_INVALID, "join and resume are mutually exclusive");
        } else if (join && xid.equals(current())) {
            respond(id, XaResult.OK); // Qpid JMS repeats a join on the resources that it compared
        } else if (current() != null && !xid.equals(current())) {
            session.fail(id, ExecutionError.ILLEGAL_STATE, "the session is associated with branch " + current());
        } else {
            xa().start(xid, join ? StartMode.JOIN : resume ? StartMode.RESUME : StartMode.NEW, 0, status(id));
        }
    }

    private void end(long id, XaId xid, boolean fail, boolean suspend) {
        if (!selected) {
            session.fail(id, ExecutionError.ILLEGAL_STATE, "dtx.end before dtx.select");
        } else if (fail && suspend) {
            session.fail(id, ExecutionError.COMMAND_INVALID, "fail and suspend are mutually exclusive");
        } else {
            xa().end(xid, fail ? EndMode.FAIL : suspend ? EndMode.SUSPEND : EndMode.SUCCESS, status(id));
        }
    }

    private static XaId xid(EncodedStruct command) {
        byte[] bytes = command.binary("xid");
        if (bytes.length < Short.BYTES || ByteBuffer.wrap(bytes).getShort() != StructType.XID.code()) {
            throw new MalformedInputException(command.type() + " has no xid");
        }
        EncodedStruct xid = new EncodedStruct(StructType.XID, bytes, Short.BYTES, bytes.length);
        return XaId.of((int) xid.number("format"), xid.binary("global-id"), xid.binary("branch-id"));
    }

    private void onTimeout(long id, long millis) {
        if (millis < 0) {
            session.fail(id, ExecutionError.NOT_FOUND, "no such branch");
        } else {
            session.respond(id, StructType.GET_TIMEOUT_RESULT.builder().set("timeout", millis / 1000));
        }
    }

    private void onRecovered(long id, List<XaId> xids) {
        List<StructBuilder> encoded = xids.stream()
                .map(xid -> StructType.XID
                        .builder()
                        .set("format", xid.format())
                        .set("global-id", xid.globalId())
                        .set("branch-id", xid.branchQualifier()))
                .toList();
        session.respond(id, StructType.RECOVER_RESULT.builder().setStructs("in-doubt", encoded));
    }

    private <T> Consumer<T> request(long id, Consumer<T> done) {
        Callback<T> callback = session.request(id, done);
        return callback::onSuccess;
    }

    private Consumer<XaResult> status(long id) {
        return request(id, result -> respond(id, result));
    }

    private Consumer<XaResult> completion(long id) {
        return request(id, result -> {
            if (result.isOk()) {
                session.complete(id);
            } else {
                respond(id, result);
            }
        });
    }

    /** Outcomes are values of dtx.xa-status; errors end the session. */
    private void respond(long id, XaResult result) {
        StructBuilder status = StructType.XA_RESULT.builder();
        switch (result.code()) {
            case XA_OK -> session.respond(id, status.set("status", 0));
            case XA_RDONLY -> session.respond(id, status.set("status", 7));
            case XA_RBROLLBACK -> session.respond(id, status.set("status", 1));
            case XA_RBTIMEOUT -> session.respond(id, status.set("status", 2));
            case XA_HEURCOM -> session.respond(id, status.set("status", 4));
            case XA_HEURRB -> session.respond(id, status.set("status", 5));
            case XAER_RMERR -> session.fail(id, ExecutionError.RESOURCE_LIMIT_EXCEEDED, result.description());
            case XAER_NOTA -> session.fail(id, ExecutionError.NOT_FOUND, result.description());
            case XAER_INVAL -> session.fail(id, ExecutionError.COMMAND_INVALID, result.description());
            case XAER_PROTO -> session.fail(id, ExecutionError.ILLEGAL_STATE, result.description());
            case XAER_DUPID -> session.fail(id, ExecutionError.NOT_ALLOWED, result.description());
        }
    }

    void close() {
        if (xa != null) {
            xa.close();
        }
    }
}
