package io.sluicemq.transport;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.netty.buffer.ByteBuf;
import io.sluicemq.base.NodeProtocolVersions;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * The first bytes in each direction of a {@link RelayTrunk}: {@code SMQT}, the sender's protocol versions, and a node
 * name with a 16-bit length. The encoding is the same in every version.
 *
 * @param node the name of the follower, which the leader repeats
 */
public record TrunkGreeting(NodeProtocolVersions versions, String node) {

    private static final int MAGIC = 0x534d5154;
    private static final int PREFIX_BYTES = 2 * Integer.BYTES + Short.BYTES;

    public void write(ByteBuf out) {
        byte[] name = node.getBytes(UTF_8);
        out.writeInt(MAGIC).writeInt(versions.encode()).writeShort(name.length).writeBytes(name);
    }

    /**
     * Returns null, and consumes nothing, if the greeting is incomplete.
     *
     * @throws IOException if the bytes are not a greeting
     */
    public static @Nullable TrunkGreeting read(ByteBuf in) throws IOException {
        int start = in.readerIndex();
        if (in.isReadable(Integer.BYTES) && in.getInt(start) != MAGIC) {
            throw new IOException("the peer does not use the protocol of the forward port");
        }
        if (!in.isReadable(PREFIX_BYTES)
                || !in.isReadable(PREFIX_BYTES + in.getUnsignedShort(start + 2 * Integer.BYTES))) {
            return null;
        }
        NodeProtocolVersions versions = NodeProtocolVersions.decode(in.skipBytes(Integer.BYTES).readInt());
        return new TrunkGreeting(versions, in.readSlice(in.readUnsignedShort()).toString(UTF_8));
    }
}
