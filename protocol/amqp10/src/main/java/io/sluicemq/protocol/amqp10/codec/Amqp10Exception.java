package io.sluicemq.protocol.amqp10.codec;

import static java.util.Objects.requireNonNull;

import java.util.Map;
import org.apache.qpid.protonj2.types.Symbol;
import org.apache.qpid.protonj2.types.transport.ErrorCondition;
import org.jspecify.annotations.Nullable;

/** A protocol violation or refused request that closes a link, session or connection with an AMQP error. */
public final class Amqp10Exception extends Exception {

    private static final long serialVersionUID = 1L;

    /** An error must fit into the smallest frame size that a peer may request. */
    private static final int MAX_DESCRIPTION_CHARS = 300;

    /** The endpoint that the error closes. */
    public enum Scope {
        LINK,
        SESSION,
        CONNECTION
    }

    private final Scope scope;
    private final transient Symbol condition;
    private final transient @Nullable Map<Symbol, Object> info;

    private Amqp10Exception(Scope scope, Symbol condition, String description, @Nullable Map<Symbol, Object> info) {
        super(
                description.length() > MAX_DESCRIPTION_CHARS
                        ? description.substring(0, MAX_DESCRIPTION_CHARS) + '…'
                        : description,
                null, false, false);
        this.scope = scope;
        this.condition = condition;
        this.info = info;
    }

    public static Amqp10Exception connection(Symbol condition, String description) {
        return new Amqp10Exception(Scope.CONNECTION, condition, description, null);
    }

    public static Amqp10Exception session(Symbol condition, String description) {
        return new Amqp10Exception(Scope.SESSION, condition, description, null);
    }

    public static Amqp10Exception link(Symbol condition, String description) {
        return new Amqp10Exception(Scope.LINK, condition, description, null);
    }

    /** Returns a copy with the given info map. */
    public Amqp10Exception with(Map<Symbol, Object> more) {
        return new Amqp10Exception(scope, condition, getMessage(), more);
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

    @Override
    public String getMessage() {
        return requireNonNull(super.getMessage());
    }
}
