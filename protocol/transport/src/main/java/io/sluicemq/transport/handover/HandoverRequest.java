package io.sluicemq.transport.handover;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.sluicemq.api.auth.UserPrincipal;
import io.sluicemq.transport.RelayHeader;
import java.util.List;

/**
 * The state that the target shard needs to continue a client's handshake.
 *
 * @param user the {@linkplain UserPrincipal#id ID} of the authenticated user
 * @param mechanism the SASL mechanism with which to verify {@code response} again; empty for a local user
 * @param frames the client's frames to replay
 */
record HandoverRequest(String protocol, String virtualHost, String user, String mechanism, ByteBuf response,
        ByteBuf frames, int channelMax, int frameMax, boolean preservesFrames) {

    void write(ByteBuf out) {
        for (String text : List.of(protocol, virtualHost, user, mechanism)) {
            RelayHeader.writeField(out, text.getBytes(UTF_8));
        }
        RelayHeader.writeField(out, ByteBufUtil.getBytes(response));
        RelayHeader.writeField(out, ByteBufUtil.getBytes(frames));
        out.writeInt(channelMax).writeInt(frameMax).writeBoolean(preservesFrames);
    }

    static HandoverRequest read(ByteBuf in) {
        return new HandoverRequest(text(in), text(in), text(in), text(in), bytes(in), bytes(in), in.readInt(),
                in.readInt(), in.readBoolean());
    }

    private static String text(ByteBuf in) {
        return RelayHeader.readField(in).toString(UTF_8);
    }

    private static ByteBuf bytes(ByteBuf in) {
        return Unpooled.copiedBuffer(RelayHeader.readField(in));
    }
}
