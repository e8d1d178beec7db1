package io.sluicemq.api.session;

import io.sluicemq.api.BrokerError;
import org.jspecify.annotations.Nullable;

/**
 * The result of an XA request.
 *
 * @param description the text for the client if the request failed
 * @param cause the broker's refusal, if one made the request fail
 */
public record XaResult(Code code, String description, @Nullable BrokerError cause) {

    public static final XaResult OK = new XaResult(Code.XA_OK, "");

    /** The result of preparing a branch without work, which is then complete. */
    public static final XaResult READ_ONLY = new XaResult(Code.XA_RDONLY, "");

    /** The return codes of X/Open XA, section 4.5, that the broker uses. */
    public enum Code {
        XA_OK(0),
        XA_RDONLY(3),
        XA_HEURRB(6),
        XA_HEURCOM(7),
        XA_RBROLLBACK(100),
        XA_RBTIMEOUT(106),
        XAER_RMERR(-3),
        XAER_NOTA(-4),
        XAER_INVAL(-5),
        XAER_PROTO(-6),
        XAER_DUPID(-8);

        private final int value;

        Code(int value) {
            this.value = value;
        }

        /** Returns the value of {@code XAException.errorCode}. */
        public int value() {
            return value;
        }
    }

    public XaResult(Code code, String description) {
        this(code, description, null);
    }

    public boolean isOk() {
        return code == Code.XA_OK || code == Code.XA_RDONLY;
    }
}
