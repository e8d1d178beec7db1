package io.sluicemq.protocol.amqp091.codec;

/** The only exception thrown for invalid input. Has no stack trace, to keep hostile input cheap to reject. */
public final class ProtocolFaultException extends RuntimeException {

    private static final long serialVersionUID = 1L;

    private final transient ProtocolFault fault;
    private final boolean located;

    public ProtocolFaultException(ProtocolFault fault) {
        this(fault, true);
    }

    private ProtocolFaultException(ProtocolFault fault, boolean located) {
        super(fault.text(), null, false, false);
        this.fault = fault;
        this.located = located;
    }

    /** Creates a 502 without a method; a caller adds the method with {@link #locatedAt}. */
    static ProtocolFaultException syntax(String text) {
        return new ProtocolFaultException(ProtocolFault.at(0, ReplyCode.SYNTAX_ERROR, text), false);
    }

    /** Returns a copy that names the method, or this exception if it already does. */
    ProtocolFaultException locatedAt(int method) {
        if (located) {
            return this;
        }
        String text = MethodId.name(method) + ": " + fault.text();
        return new ProtocolFaultException(ProtocolFault.at(method, fault.code(), text), true);
    }

    public ProtocolFault fault() {
        return fault;
    }
}
