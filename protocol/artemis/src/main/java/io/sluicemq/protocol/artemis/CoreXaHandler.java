package io.sluicemq.protocol.artemis;

import io.sluicemq.api.session.XaId;
import io.sluicemq.api.session.XaResult;
import io.sluicemq.api.session.XaSession;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.artemis.codec.PacketReader;
import io.sluicemq.protocol.artemis.codec.PacketType;
import io.sluicemq.protocol.artemis.codec.PacketWriter;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Translates a session's XA packets for the broker's {@link XaSession}. */
@LoopOwned
final class CoreXaHandler {
    private final CoreSession session;

    private @Nullable XaSession branches;
    private int timeoutSeconds;

    /** The branch that was active when the client lost its previous connection. */
    private @Nullable XaId interrupted;

    CoreXaHandler(CoreSession session) {
        this.session = session;
    }

    XaSession branches() {
        if (branches == null) {
            branches = session.connection.session().openXa();
        }
        return branches;
    }

    /** Returns the branch that the session's work belongs to, or null. */
    @Nullable
    XaId current() {
        return branches == null || interrupted != null ? interrupted : branches.current();
    }

    /** Handles a packet, or refuses it if it is not an XA packet. */
    void execute(byte type, PacketReader in) {
        interrupted = null; // the transaction manager has regained control
        switch (type) {
            case PacketType.XA_START -> start(readId(in), XaSession.StartMode.NEW);
            case PacketType.XA_JOIN -> start(readId(in), XaSession.StartMode.JOIN);
            case PacketType.XA_RESUME -> start(readId(in), XaSession.StartMode.RESUME);
            case PacketType.XA_END ->
                branches().end(readId(in), in.bool() ? XaSession.EndMode.FAIL : XaSession.EndMode.SUCCESS, response());
            case PacketType.XA_SUSPEND -> suspend();
            case PacketType.XA_PREPARE -> branches().prepare(readId(in), response());
            case PacketType.XA_COMMIT -> branches().commit(readId(in), in.bool(), response());
            case PacketType.XA_ROLLBACK -> rollback(readId(in));
            case PacketType.XA_FORGET -> branches().forget(readId(in), response());
            case PacketType.XA_FAILED -> resumeAsFailed(readId(in));
            case PacketType.XA_RECOVER -> recover();
            case PacketType.XA_SET_TIMEOUT -> {
                timeoutSeconds = Math.max(0, in.int32());
                session.packet(PacketType.XA_SET_TIMEOUT_RESPONSE).bool(true).end();
            }
            case PacketType.XA_GET_TIMEOUT ->
                session.packet(PacketType.XA_GET_TIMEOUT_RESPONSE).int32(timeoutSeconds).end();
            default -> session.fail(CoreSession.UNCORRELATED, CoreError.unsupported("Core packet type " + type));
        }
    }

    private static XaId readId(PacketReader in) {
        int format = in.int32();
        byte[] qualifier = in.bytes(in.int32());
        return XaId.of(format, in.bytes(in.int32()), qualifier);
    }

    private Consumer<XaResult> response() {
        session.commands.beginRequest();
        return result -> {
            session.packet(PacketType.XA_RESPONSE).bool(!result.isOk()).int32(result.code().value())
                    .nullableString(result.description()).end();
            session.commands.endRequest();
        };
    }

    private void start(XaId xid, XaSession.StartMode mode) {
        branches().start(xid, mode, TimeUnit.SECONDS.toMillis(timeoutSeconds), response());
    }

    private void suspend() {
        if (current() instanceof XaId xid) {
            branches().end(xid, XaSession.EndMode.SUSPEND, response());
        } else {
            response().accept(new XaResult(XaResult.Code.XAER_PROTO, "the session has no active branch"));
        }
    }

    /** The client has stopped the session and cleared its buffers, whatever the result. */
    private void rollback(XaId xid) {
        Consumer<XaResult> respond = response();
        branches().rollback(xid, result -> session.consumers.recover(false, () -> {}, () -> respond.accept(result)));
    }

    /** The client reconnected in the middle of a branch. Its further work must not take effect by itself. */
    private void resumeAsFailed(XaId xid) {
        session.confirmations.exclude();
        interrupted = xid;
        branches().fail(xid, "the connection was lost");
    }

    private void recover() {
        session.commands.beginRequest();
        branches().recover(xids -> {
            PacketWriter out = session.packet(PacketType.XA_RECOVER_RESPONSE).int32(xids.size());
            for (XaId xid : xids) {
                out.int32(xid.format()).int32(xid.branchQualifier().length).bytes(xid.branchQualifier());
                out.int32(xid.globalId().length).bytes(xid.globalId());
            }
            out.end();
            session.connection.onLargeResponse();
            session.commands.endRequest();
        });
    }

    void close() {
        if (branches != null) {
            branches.close();
        }
    }
}
