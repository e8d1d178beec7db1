package io.sluicemq.broker.settings.compatibility;

import java.util.List;
import java.util.Locale;

/**
 * The broker's handling of one of RabbitMQ's names for one type of resource.
 *
 * @param name a trailing {@code *} matches any suffix that no other entry names
 * @param unneeded whether the name tunes something that this broker does not have, so that only its value is checked
 * @param peerAccepts false if RabbitMQ refuses the name, or skips a policy that has this key
 * @param runnable false if the entry was read from documentation, because RabbitMQ 4.2 as released cannot run it
 * @param values the valid values, in the syntax that the table's file describes
 * @param samples valid values for tests, each a {@code Long}, {@code Boolean} or {@code String}
 * @param note for a difference, how the brokers differ and why that is safe; otherwise possibly empty
 */
public record CompatibilityEntry(
        Kind kind, String name, Target target, Support support, boolean unneeded, boolean peerAccepts,
        boolean runnable, String values, List<Object> samples, Precedence precedence, String note) {

    public enum Kind {
        QUEUE_TYPE,
        EXCHANGE_TYPE,
        QUEUE_ARGUMENT,
        EXCHANGE_ARGUMENT,
        BINDING_ARGUMENT,
        CONSUMER_ARGUMENT,
        POLICY_KEY,
        OPERATOR_POLICY_KEY;

        public static Kind ofPolicy(boolean operator) {
            return operator ? OPERATOR_POLICY_KEY : POLICY_KEY;
        }
    }

    /** The type of resource. The target of a binding argument is its exchange. */
    public enum Target {
        CLASSIC("classic_queues"),
        QUORUM("quorum_queues"),
        STREAM("streams"),
        EXCHANGE("exchanges");

        private final String label = name().toLowerCase(Locale.ROOT);
        private final String applyTo;

        Target(String applyTo) {
            this.applyTo = applyTo;
        }

        /** Returns the target for a value of {@code x-queue-type}; classic for an unknown one. */
        public static Target ofQueueType(String type) {
            return type.equals(QUORUM.label) ? QUORUM : type.equals(STREAM.label) ? STREAM : CLASSIC;
        }

        /** Returns whether a policy's {@code apply-to} includes this target. */
        public boolean isSelectedBy(String selection) {
            return selection.equals(applyTo) || selection.equals("all")
                    || selection.equals("queues") && this != EXCHANGE;
        }

        public String label() {
            return label;
        }
    }

    public enum Support {
        SAME,
        DIFFERENT,
        /** An error. A policy whose key is refused only for some targets skips those as a whole. */
        REFUSED
    }

    /** Which value applies if an argument and a policy both set it. */
    public enum Precedence {
        /** The entry is not a policy key that acts as an argument. */
        NONE,
        LOWEST,
        ARGUMENT,
        POLICY
    }

    public boolean isRefused() {
        return support == Support.REFUSED;
    }

    /** Returns a unique description, such as {@code queue argument x-max-length (quorum)}. */
    public String id() {
        return kind.name().toLowerCase(Locale.ROOT).replace('_', ' ') + " " + name + " (" + target.label() + ")";
    }
}
