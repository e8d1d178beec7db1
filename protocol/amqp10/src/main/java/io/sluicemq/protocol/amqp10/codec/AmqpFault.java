package io.sluicemq.protocol.amqp10.codec;

import java.util.Map;
import org.apache.qpid.protonj2.types.Symbol;
import org.apache.qpid.protonj2.types.transport.ErrorCondition;

/** A protocol violation or refused request that closes a link, session or connection with an AMQP error. */
public final class AmqpFault extends Exception {

    private static final long serialVersionUID = 1L;

    /** An error must fit into the smallest frame size that a peer may request. */
    private static final int MOST_CHARACTERS = 300;

    /** The endpoint that the error closes. */
    public enum Scope {
        LINK,
        SESSION,
        CONNECTION
    }

    private final Scope scope;
    private final transient Symbol condition;
    private final transient Map<Symbol, Object> info;

    private AmqpFault(Scope scope, Symbol condition, String description, Map<Symbol, Object> info) {
        super(
                description.length() > MOST_CHARACTERS ? description.substring(0, MOST_CHARACTERS) + '…' : description,
                null, false, false);
        this.scope = scope;
        this.condition = condition;
        this.info = info;
    }

    public static AmqpFault connection(Symbol condition, String description) {
        return new AmqpFault(Scope.CONNECTION, condition, description, null);
    }

    public static AmqpFault session(Symbol condition, String description) {
        return new AmqpFault(Scope.SESSION, condition, description, null);
    }

    public static AmqpFault link(Symbol condition, String description) {
        return new AmqpFault(Scope.LINK, condition, description, null);
    }

    /** Returns a copy with the given info map. */
    public AmqpFault with(Map<Symbol, Object> more) {
        return new AmqpFault(scope, condition, getMessage(), more);
    }

    public Scope scope() {
        return scope;
    }

    public Symbol condition() {
        return condition;
    }

    public ErrorCondition error() {
        return new ErrorCondition(condition, getMessage(), info);
    }
}
