package io.sluicemq.cli.admin;

import io.sluicemq.broker.engine.Shortage;
import io.sluicemq.broker.flow.AddressLimits;
import io.sluicemq.broker.flow.AddressState;
import io.sluicemq.broker.flow.ConsumerRule;
import io.sluicemq.broker.flow.FullPolicy;
import io.sluicemq.cli.text.Printable;
import io.sluicemq.cli.text.Units;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/** Formats the output of {@code sluicemq why}: resource alarm, blocked producers, and the consumers involved. */
public final class WhyText {

    /** Limit for each list of producers, queues or consumers. */
    private static final int NAMED = 20;

    private final List<String> lines = new ArrayList<>();

    private WhyText() {}

    /** @param subject the requested address or connection; null for all */
    public static List<String> lines(AddressAnswer answer, String subject) {
        WhyText text = new WhyText();
        Shortage shortage = answer.shortage();
        if (shortage != null) {
            text.lines.add("Resource alarm: all producers blocked for " + Units.millis(shortage.sinceMillis())
                    + ": " + shortage.reason());
        }
        if (answer.addresses().isEmpty()) {
            text.lines.add(subject == null
                    ? shortage == null ? "No producer is blocked and no address is full." : "No address is full."
                            : "No address or blocked connection matches '" + subject + "'.");
        }
        for (AddressState state : answer.addresses()) {
            if (!text.lines.isEmpty()) {
                text.lines.add("");
            }
            text.address(state);
        }
        if (answer.leftOff() > 0) {
            text.lines.add("");
            text.lines.add("… and " + answer.leftOff() + " more");
        }
        return text.lines.stream().map(Printable::text).toList();
    }

    /**
     * Returns a phrase such as {@code queue orders is full: 20 of 20 messages, policy block}; empty if nothing blocks.
     *
     * @param address the publish target; null for any address in the virtual host
     */
    public static String full(AddressAnswer answer, String virtualHost, String address) {
        if (answer.shortage() != null) {
            return answer.shortage().reason();
        }
        return answer.addresses().stream()
                .filter(state -> state.kind().equals("virtual host")
                        ? state.address().equals(virtualHost)
                        : state.virtualHost().equals(virtualHost)
                                && (address == null || state.address().equals(address)))
                .filter(state -> !state.waiting().isEmpty())
                .findFirst()
                .map(state -> state.kind() + " " + state.address() + " is full: " + limited(state) + ", policy "
                        + policy(state.limits()))
                .orElse("");
    }

    private static String limited(AddressState state) {
        AddressLimits limits = state.limits();
        boolean byMessages = limits.policy() != FullPolicy.PAGE && limits.maxMessages() != AddressLimits.NONE;
        boolean byBytes = limits.policy() != FullPolicy.PAGE && limits.maxBytes() != AddressLimits.NONE;
        String messages = state.usedMessages() + " of " + Units.count(limits.maxMessages(), "message");
        String bytes = Units.bytes(state.usedBytes()) + " of " + Units.bytes(limits.maxBytes());
        return byMessages && byBytes
                ? bytes + ", " + messages
                : byMessages ? messages : byBytes ? bytes : used(state);
    }

    private void address(AddressState state) {
        int waiting = state.waiting().size();
        String who = (waiting == 0 ? "no producers" : Units.count(waiting, "producer")) + " blocked";
        String where = state.kind().equals("virtual host") ? "" : " in virtual host " + state.virtualHost();
        lines.add(state.kind() + " " + state.address() + where + ": " + who);
        lines.add("  usage: " + used(state) + "; policy " + policy(state.limits()));
        if (state.creditMessages() > 0) {
            lines.add("  " + Units.count(state.creditMessages(), "message") + " and " + Units.bytes(state.creditBytes())
                    + " of that are reserved as producer credit");
        }
        lost(state);
        state.waiting().stream().limit(NAMED).forEach(this::producer);
        more(waiting, "producer");
        if (waiting > 0) {
            makers(state.queues());
        } else if (state.queues().stream().anyMatch(queue -> queue.consumerRule() != null)) {
            lines.add("  consumers and their slow-consumer thresholds:");
            state.queues().stream().limit(NAMED).forEach(this::queue);
        }
    }

    private static String policy(AddressLimits limits) {
        return limits.policy().name().toLowerCase(Locale.ROOT);
    }

    /** Formats {@code 10.0 MiB of 10.0 MiB, 97 messages}. With policy page, the size limits apply to memory only. */
    private static String used(AddressState state) {
        AddressLimits limits = state.limits();
        boolean pages = limits.policy() == FullPolicy.PAGE;
        long most = pages ? limits.pageLimitBytes() : limits.maxBytes();
        String bytes = Units.bytes(state.usedBytes()) + (most == AddressLimits.NONE ? "" : " of " + Units.bytes(most));
        String messages = pages || limits.maxMessages() == AddressLimits.NONE
                ? Units.count(state.usedMessages(), "message")
                : state.usedMessages() + " of " + Units.count(limits.maxMessages(), "message");
        return bytes + ", " + messages + (pages ? inMemory(limits) : "");
    }

    private static String inMemory(AddressLimits limits) {
        List<String> most = new ArrayList<>();
        if (limits.maxBytes() != AddressLimits.NONE) {
            most.add(Units.bytes(limits.maxBytes()));
        }
        if (limits.maxMessages() != AddressLimits.NONE) {
            most.add(Units.count(limits.maxMessages(), "message"));
        }
        return most.isEmpty() ? "" : ", memory limit " + String.join(" and ", most);
    }

    private void lost(AddressState state) {
        if (state.droppedMessages() > 0) {
            lines.add("  " + Units.count(state.droppedMessages(), "message") + " dropped so far");
        }
        if (state.refusedMessages() > 0) {
            lines.add("  " + Units.count(state.refusedMessages(), "message") + " rejected so far");
        }
    }

    private void producer(AddressState.Waiting waiting) {
        lines.add("  " + waiting.position() + ". " + waiting.producer() + " of " + waiting.connection()
                + " blocked for " + Units.millis(waiting.waitingMillis()) + " by " + waiting.limit()
                + (waiting.parkedMessages() == 0
                        ? ""
                        : ", with " + Units.count(waiting.parkedMessages(), "message")
                                + ", " + Units.bytes(waiting.parkedBytes())));
    }

    private void makers(List<AddressState.QueueState> queues) {
        if (queues.isEmpty()) {
            lines.add("  no messages are queued; capacity is released when in-flight messages complete");
            return;
        }
        lines.add("  consumers that can free capacity:");
        queues.stream().limit(NAMED).forEach(this::queue);
        more(queues.size(), "queue");
    }

    private void queue(AddressState.QueueState queue) {
        lines.add("    queue " + queue.name() + ": " + queue.readyMessages() + " ready, "
                + (queue.delayedMessages() == 0 ? "" : queue.delayedMessages() + " delayed, ")
                + queue.unsettledMessages() + " unacknowledged"
                + (queue.consumers().isEmpty() ? ", no consumers" : "")
                        + (queue.paused() ? "; delivery paused by an operator" : ""));
        for (AddressState.ConsumerState consumer : queue.consumers().stream().limit(NAMED).toList()) {
            lines.add("      consumer " + consumer.tag() + " of " + consumer.connection() + ": "
                    + consumer.unsettledMessages() + " unacknowledged, acknowledges "
                    + String.format(Locale.ROOT, "%.1f", consumer.settledPerSecond()) + " per second");
            if (queue.consumerRule() != null && consumer.measure() != null) {
                lines.add("        " + nearness(queue.consumerRule(), consumer.measure()));
            }
        }
        more(queue.consumers().size(), "consumer");
    }

    /** Formats {@code message-count 12 of 50, message-age 1.2 s of 10 min 0 s: not slow}. */
    private static String nearness(ConsumerRule rule, AddressState.ConsumerMeasure measure) {
        List<String> parts = new ArrayList<>();
        if (rule.maxMessages() != ConsumerRule.NONE) {
            parts.add("message-count " + measure.messages() + " of " + rule.maxMessages());
        }
        if (rule.maxBytes() != ConsumerRule.NONE) {
            parts.add("depth " + Units.bytes(measure.bytes()) + " of " + Units.bytes(rule.maxBytes()));
        }
        if (rule.maxAgeMillis() != ConsumerRule.NONE) {
            parts.add("message-age " + Units.millis(measure.oldestMillis()) + " of "
                    + Units.millis(rule.maxAgeMillis()));
        }
        if (rule.minPerSecond() != ConsumerRule.NONE) {
            parts.add("rate "
                    + (measure.perSecond() < 0 ? "?" : String.format(Locale.ROOT, "%.1f", measure.perSecond()))
                    + ", minimum " + rule.minPerSecond() + " per second");
        }
        return String.join(", ", parts) + (measure.slowMillis() < 0
                ? ": not slow"
                        : ": slow for " + Units.millis(measure.slowMillis()) + " (policy "
                        + rule.policy().name().toLowerCase(Locale.ROOT) + ")");
    }

    private void more(int count, String what) {
        if (count > NAMED) {
            lines.add("  … and " + Units.count(count - NAMED, "more " + what));
        }
    }
}
