package io.sluicemq.protocol.common.connection;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.CharsetDecoder;

/** Determines in slices whether a large body is valid UTF-8, which a WebSocket must declare before its first byte. */
@LoopOwned
final class TextScan {

    private static final int BUFFER_BYTES = 2048;
    private static final int BUFFERS_PER_SLICE = 32;

    private final CharsetDecoder decoder = UTF_8.newDecoder();
    private final ByteBuffer bytes = ByteBuffer.allocate(BUFFER_BYTES);
    private boolean complete;
    private boolean text;
    private boolean yielded;

    /** Returns true once the result is known and the body is rewound. Otherwise the body or this scan resumes later. */
    boolean advance(OutgoingBody body, Loop loop, Runnable resume) {
        if (complete || yielded) {
            return complete;
        }
        CharBuffer characters = CharBuffer.allocate(BUFFER_BYTES);
        for (int i = 0; i < BUFFERS_PER_SLICE; i++) {
            ByteBuffer part = body.read(bytes.remaining());
            if (part == null) {
                return false;
            }
            boolean last = body.remainingBytes() == 0;
            text = !decoder.decode(bytes.put(part).flip(), characters.clear(), last).isError();
            bytes.compact();
            if (last || !text) {
                body.rewind();
                complete = true;
                return true;
            }
        }
        yielded = true;
        loop.execute(() -> {
            yielded = false;
            resume.run();
        });
        return false;
    }

    boolean isText() {
        return text;
    }
}
