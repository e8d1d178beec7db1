package io.sluicemq.protocol.amqp091.codec;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;

/**
 * Preserves the headers that another broker has accepted and this one cannot decode: those that are nested too deeply, have
 * an unknown type or have a name that is not UTF-8. They move to one binary header, in their encoded form.
 */
public final class UndecodedHeaders {

    /** The name of the binary header. Its value is a sequence of field table entries (spec §4.2.5.5). */
    public static final String NAME = "x-opt-sluice-undecoded";

    private UndecodedHeaders() {}

    /**
     * Like {@link BasicProperties#of}, but tolerates any content of the header table.
     *
     * @throws ProtocolFaultException if the other properties are malformed
     */
    public static BasicProperties read(byte[] bytes) {
        try {
            return BasicProperties.of(bytes);
        } catch (ProtocolFaultException e) {
            int flags = bytes.length < Short.BYTES ? 0 : FieldTable.shortAt(bytes, 0);
            if ((flags & BasicProperty.HEADERS.flag) == 0) {
                throw e;
            }
            int table = Short.BYTES;
            int earlier = flags & (BasicProperty.CONTENT_TYPE.flag | BasicProperty.CONTENT_ENCODING.flag);
            for (int left = Integer.bitCount(earlier); left > 0; left--) {
                table = FieldTable.shortStringEnd(bytes, table, bytes.length);
            }
            return BasicProperties.of(rewrite(bytes, table, FieldTable.blockEnd(bytes, table, bytes.length)));
        }
    }

    private static byte[] rewrite(byte[] bytes, int table, int end) {
        ByteBuf out = Unpooled.buffer(bytes.length).writeBytes(bytes, 0, table + Integer.BYTES);
        ByteBuf undecoded = Unpooled.buffer();
        for (int at = table + Integer.BYTES; at < end;) {
            int entryEnd = end; // nothing can be found behind an entry of unknown length
            boolean valid;
            try {
                int nameEnd = FieldTable.shortStringEnd(bytes, at, end);
                entryEnd = FieldTable.valueEnd(bytes, nameEnd, end);
                FieldTable.skipValue(bytes, nameEnd, entryEnd, 1);
                valid = Utf8.isValid(bytes, at + 1, nameEnd);
            } catch (ProtocolFaultException e) {
                valid = false;
            }
            (valid ? out : undecoded).writeBytes(bytes, at, entryEnd - at);
            at = entryEnd;
        }
        FieldTable.writeName(out, NAME);
        FieldTable.writeValue(out, ByteBufUtil.getBytes(undecoded), 1);
        out.setInt(table, out.writerIndex() - table - Integer.BYTES);
        return ByteBufUtil.getBytes(out.writeBytes(bytes, end, bytes.length - end));
    }
}
