package io.sluicemq.protocol.amqp10.terminus;

import org.apache.qpid.protonj2.types.Symbol;
import org.jspecify.annotations.Nullable;

/** The destination type that a client specifies in a terminus capability or message annotation. */
public enum DestinationKind {
    ANY(null),
    QUEUE("queue"),
    TOPIC("topic"),
    TEMPORARY_QUEUE("temporary-queue"),
    TEMPORARY_TOPIC("temporary-topic");

    private static final DestinationKind[] BY_ANNOTATION = {QUEUE, TOPIC, TEMPORARY_QUEUE, TEMPORARY_TOPIC};

    private final @Nullable Symbol capability;

    DestinationKind(@Nullable String capability) {
        this.capability = capability == null ? null : Symbol.valueOf(capability);
    }

    /** Returns the first kind found in the capabilities, which may be null. */
    static DestinationKind of(Symbol @Nullable [] capabilities) {
        if (capabilities != null) {
            for (Symbol each : capabilities) {
                for (DestinationKind kind : BY_ANNOTATION) {
                    if (each != null && each.equals(kind.capability)) {
                        return kind;
                    }
                }
            }
        }
        return ANY;
    }

    /** Decodes an {@code x-opt-jms-dest} or {@code x-opt-jms-reply-to} value, which may be null. */
    public static DestinationKind ofAnnotation(@Nullable Object annotation) {
        return annotation instanceof Byte number && number >= 0 && number < BY_ANNOTATION.length
                ? BY_ANNOTATION[number]
                : ANY;
    }

    /** Returns null for {@link #ANY}. */
    @Nullable
    Symbol capability() {
        return capability;
    }

    boolean isQueue() {
        return this == QUEUE || this == TEMPORARY_QUEUE;
    }

    boolean isTopic() {
        return this == TOPIC || this == TEMPORARY_TOPIC;
    }
}
