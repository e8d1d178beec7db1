package io.sluicemq.simulation.link;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.netty.buffer.ByteBuf;
import io.sluicemq.api.transport.ProtocolEngine;
import io.sluicemq.api.transport.TransportConnection;
import java.util.function.Consumer;

/** A server that closes the connection with an error when it receives {@link GeneratedMessage#FATAL_TEXT}. */
record FragilePeer(ProtocolEngine server, TransportConnection transport, Consumer<ByteBuf> closeFrame)
        implements ProtocolEngine {

    /** Writes a close frame with {@code amqp:decode-error} (AMQP 1.0, §2.7.9). */
    static void writeAmqp10Close(ByteBuf out) {
        byte[] condition = "amqp:decode-error".getBytes(UTF_8);
        out.writeInt(22 + condition.length).writeInt(0x0200_0000);
        out.writeMedium(0x005318).writeByte(0xC0).writeByte(9 + condition.length).writeByte(1);
        out.writeMedium(0x00531D).writeByte(0xC0).writeByte(3 + condition.length).writeByte(1);
        out.writeByte(0xA3).writeByte(condition.length).writeBytes(condition);
    }

    @Override
    public void input(ByteBuf in) {
        if (!in.toString(ISO_8859_1).contains(GeneratedMessage.FATAL_TEXT)) {
            server.input(in);
        } else {
            closeFrame.accept(transport.out());
            transport.close();
        }
    }

    @Override
    public void writabilityChanged() {
        server.writabilityChanged();
    }

    @Override
    public void flushed() {
        server.flushed();
    }

    @Override
    public void closed() {
        server.closed();
    }

    @Override
    public void shutdown(String reason) {
        server.shutdown(reason);
    }
}
