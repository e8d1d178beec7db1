package io.sluicemq.cli.admin;

import io.sluicemq.broker.engine.ResourceAlarm;
import io.sluicemq.broker.flow.AddressFullPolicy;
import io.sluicemq.broker.flow.AddressLimits;
import io.sluicemq.broker.flow.AddressState;
import io.sluicemq.broker.flow.SlowConsumerSettings;
import io.sluicemq.cli.text.TerminalEscaper;
import io.sluicemq.cli.text.UnitFormat;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/** Formats the output of {@code sluicemq why}: resource alarm, blocked producers, and the consumers involved. */
public final class BlockedProducerReport {

    /** Limit for each list of producers, queues or consumers. */
    private static final int MAX_LISTED = 20;

    private final List<String> lines = new ArrayList<>();

    private BlockedProducerReport() {}

    /** @param subject the requested address or connection; null for all */
    public static List<String> lines(AddressAnswer response, String subject) {
        BlockedProducerReport text = new BlockedProducerReport();
        ResourceAlarm alarm = response.shortage();
        if (alarm != null) {
            text.lines.add("Resource alarm: all producers blocked for " + UnitFormat.millis(alarm.sinceMillis())
                    + ": " + alarm.reason());
        }
        if (response.addresses().isEmpty()) {
            text.lines.add(subject == null
                    ? alarm == null ? "No producer is blocked and no address is full." : "No address is full."
                    : "No address or blocked connection matches '" + subject + "'.");
        }
        for (AddressState state : response.addresses()) {
            if (!text.lines.isEmpty()) {
                text.lines.add("");
            }
            text.address(state);
        }
        if (response.leftOff() > 0) {
            text.lines.add("");
            text.lines.add("… and " + response.leftOff() + " more");
        }
        return text.lines.stream().map(TerminalEscaper::escape).toList();
    }

    /**
     * Returns a phrase such as {@code queue orders is full: 20 of 20 messages, policy block}; empty if nothing blocks.
     *
     * @param address the publish target; null for any address in the virtual host
     */
    public static String blockedReason(AddressAnswer response, String virtualHost, String address) {
        if (response.shortage() != null) {
            return response.shortage().reason();
        }
        return response.addresses().stream()
                .filter(state -> state.kind().equals("virtual host")
                        ? state.address().equals(virtualHost)
                        : state.virtualHost().equals(virtualHost)
                                && (address == null || state.address().equals(address)))
                .filter(state -> !state.waiting().isEmpty())
                .findFirst()
                .map(state -> state.kind() + " " + state.address() + " is full: " + usageAtLimit(state) + ", policy "
                        + policy(state.limits()))
                .orElse("");
    }

    private static String usageAtLimit(AddressState state) {
        AddressLimits limits = state.limits();
        boolean byMessages = limits.policy() != AddressFullPolicy.PAGE && limits.maxMessages() != AddressLimits.NONE;
        boolean byBytes = limits.policy() != AddressFullPolicy.PAGE && limits.maxBytes() != AddressLimits.NONE;
        String messages = state.usedMessages() + " of " + UnitFormat.count(limits.maxMessages(), "message");
        String bytes = UnitFormat.bytes(state.usedBytes()) + " of " + UnitFormat.bytes(limits.maxBytes());
        return byMessages && byBytes
                ? bytes + ", " + messages
                : byMessages ? messages : byBytes ? bytes : used(state);
    }

    private void address(AddressState state) {
        int waiting = state.waiting().size();
        String summary = (waiting == 0 ? "no producers" : UnitFormat.count(waiting, "producer")) + " blocked";
        String where = state.kind().equals("virtual host") ? "" : " in virtual host " + state.virtualHost();
        lines.add(state.kind() + " " + state.address() + where + ": " + summary);
        lines.add("  usage: " + used(state) + "; policy " + policy(state.limits()));
        if (state.creditMessages() > 0) {
            lines.add("  " + UnitFormat.count(state.creditMessages(), "message") + " and "
                    + UnitFormat.bytes(state.creditBytes())
                    + " of that are reserved as producer credit");
        }
        lost(state);
        state.waiting().stream().limit(MAX_LISTED).forEach(this::producer);
        omitted(waiting, "producer");
        if (waiting > 0) {
            queues(state.queues());
        } else if (state.queues().stream().anyMatch(queue -> queue.consumerRule() != null)) {
            lines.add("  consumers and their slow-consumer thresholds:");
            state.queues().stream().limit(MAX_LISTED).forEach(this::queue);
        }
    }

    private static String policy(AddressLimits limits) {
        return limits.policy().name().toLowerCase(Locale.ROOT);
    }

    /** Formats {@code 10.0 MiB of 10.0 MiB, 97 messages}. With policy page, the size limits apply to memory only. */
    private static String used(AddressState state) {
        AddressLimits limits = state.limits();
        boolean pages = limits.policy() == AddressFullPolicy.PAGE;
        long max = pages ? limits.pageLimitBytes() : limits.maxBytes();
        String bytes =
                UnitFormat.bytes(state.usedBytes()) + (max == AddressLimits.NONE ? "" : " of " + UnitFormat.bytes(max));
        String messages = pages || limits.maxMessages() == AddressLimits.NONE
                ? UnitFormat.count(state.usedMessages(), "message")
                : state.usedMessages() + " of " + UnitFormat.count(limits.maxMessages(), "message");
        return bytes + ", " + messages + (pages ? inMemory(limits) : "");
    }

    private static String inMemory(AddressLimits limits) {
        List<String> max = new ArrayList<>();
        if (limits.maxBytes() != AddressLimits.NONE) {
            max.add(UnitFormat.bytes(limits.maxBytes()));
        }
        if (limits.maxMessages() != AddressLimits.NONE) {
            max.add(UnitFormat.count(limits.maxMessages(), "message"));
        }
        return max.isEmpty() ? "" : ", memory limit " + String.join(" and ", max);
    }

    private void lost(AddressState state) {
        if (state.droppedMessages() > 0) {
            lines.add("  " + UnitFormat.count(state.droppedMessages(), "message") + " dropped so far");
        }
        if (state.refusedMessages() > 0) {
            lines.add("  " + UnitFormat.count(state.refusedMessages(), "message") + " rejected so far");
        }
    }

    private void producer(AddressState.BlockedProducer waiting) {
        lines.add("  " + waiting.position() + ". " + waiting.producer() + " of " + waiting.connection()
                + " blocked for " + UnitFormat.millis(waiting.waitingMillis()) + " by " + waiting.limit()
                + (waiting.parkedMessages() == 0
                        ? ""
                        : ", with " + UnitFormat.count(waiting.parkedMessages(), "message")
                                + ", " + UnitFormat.bytes(waiting.parkedBytes())));
    }

    private void queues(List<AddressState.QueueState> queues) {
        if (queues.isEmpty()) {
            lines.add("  no messages are queued; capacity is released when in-flight messages complete");
            return;
        }
        lines.add("  consumers that can free capacity:");
        queues.stream().limit(MAX_LISTED).forEach(this::queue);
        omitted(queues.size(), "queue");
    }

    private void queue(AddressState.QueueState queue) {
        lines.add("    queue " + queue.name() + ": " + queue.readyMessages() + " ready, "
                + (queue.delayedMessages() == 0 ? "" : queue.delayedMessages() + " delayed, ")
                + queue.unsettledMessages() + " unacknowledged"
                + (queue.consumers().isEmpty() ? ", no consumers" : "")
                + (queue.paused() ? "; delivery paused by an operator" : ""));
        for (AddressState.ConsumerState consumer : queue.consumers().stream().limit(MAX_LISTED).toList()) {
            lines.add("      consumer " + consumer.tag() + " of " + consumer.connection() + ": "
                    + consumer.unsettledMessages() + " unacknowledged, acknowledges "
                    + String.format(Locale.ROOT, "%.1f", consumer.settledPerSecond()) + " per second");
            if (queue.consumerRule() != null && consumer.measure() != null) {
                lines.add("        " + thresholds(queue.consumerRule(), consumer.measure()));
            }
        }
        omitted(queue.consumers().size(), "consumer");
    }

    /** Formats {@code message-count 12 of 50, message-age 1.2 s of 10 min 0 s: not slow}. */
    private static String thresholds(SlowConsumerSettings rule, AddressState.ConsumerLag measure) {
        List<String> parts = new ArrayList<>();
        if (rule.maxMessages() != SlowConsumerSettings.NONE) {
            parts.add("message-count " + measure.messages() + " of " + rule.maxMessages());
        }
        if (rule.maxBytes() != SlowConsumerSettings.NONE) {
            parts.add("depth " + UnitFormat.bytes(measure.bytes()) + " of " + UnitFormat.bytes(rule.maxBytes()));
        }
        if (rule.maxAgeMillis() != SlowConsumerSettings.NONE) {
            parts.add("message-age " + UnitFormat.millis(measure.oldestMillis()) + " of "
                    + UnitFormat.millis(rule.maxAgeMillis()));
        }
        if (rule.minPerSecond() != SlowConsumerSettings.NONE) {
            parts.add("rate "
                    + (measure.perSecond() < 0 ? "?" : String.format(Locale.ROOT, "%.1f", measure.perSecond()))
                    + ", minimum " + rule.minPerSecond() + " per second");
        }
        return String.join(", ", parts) + (measure.slowMillis() < 0
                ? ": not slow"
                : ": slow for " + UnitFormat.millis(measure.slowMillis()) + " (policy "
                        + rule.policy().name().toLowerCase(Locale.ROOT) + ")");
    }

    private void omitted(int count, String label) {
        if (count > MAX_LISTED) {
            lines.add("  … and " + UnitFormat.count(count - MAX_LISTED, "more " + label));
        }
    }
}
