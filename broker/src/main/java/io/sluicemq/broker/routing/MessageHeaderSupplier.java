package io.sluicemq.broker.routing;

import java.util.Map;

/** Supplies message headers lazily. Each headers exchange on a route calls it, so cache the decoded result. */
@FunctionalInterface
public interface MessageHeaderSupplier {

    /** For messages that have no headers. */
    MessageHeaderSupplier NONE = Map::of;

    /** Never returns null. A null value denotes a header that is present without a value. */
    Map<String, Object> headers();
}
