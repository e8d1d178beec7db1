package io.sluicemq.api.session;

/** The result of an XA request, with a description for the client if the request failed. */
public record XaResult(Code code, String description) {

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

    public boolean isOk() {
        return code == Code.XA_OK || code == Code.XA_RDONLY;
    }
}
