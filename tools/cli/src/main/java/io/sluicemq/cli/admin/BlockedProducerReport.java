package io.sluicemq.cli.admin;

import io.sluicemq.api.admin.AddressView;
import io.sluicemq.api.admin.AddressView.BlockedProducer;
import io.sluicemq.api.admin.AddressView.ConsumerLag;
import io.sluicemq.api.admin.AddressView.ConsumerUsage;
import io.sluicemq.api.admin.AddressView.QueueUsage;
import io.sluicemq.api.admin.AddressView.SlowConsumerRule;
import io.sluicemq.api.admin.LimitsView;
import io.sluicemq.api.producer.WaitReason;
import io.sluicemq.cli.text.TerminalEscaper;
import io.sluicemq.cli.text.UnitFormat;
import io.sluicemq.management.http.flow.AddressReport;
import io.sluicemq.management.http.flow.WaitReport;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Formats the output of {@code sluicemq why}: resource alarm, blocked producers, and the consumers involved. */
final class BlockedProducerReport {

    /** Limit for each list of producers, queues or consumers. */
    private static final int MAX_LISTED = 20;

    private final List<String> lines = new ArrayList<>();

    private BlockedProducerReport() {}

    /** @param subject the requested address or connection; null for all */
    static List<String> lines(AddressReport report, @Nullable String subject) {
        BlockedProducerReport text = new BlockedProducerReport();
        AddressReport.Alarm alarm = report.resourceAlarm();
        if (alarm != null) {
            text.lines.add("Resource alarm: " + alarm.blocked() + " blocked for "
                    + UnitFormat.millis(alarm.sinceMillis()) + ": " + alarm.reason());
            alarm.holders().forEach(holder -> text.lines.add("  held by " + holder.description()));
        }
        if (report.addresses().isEmpty()) {
            text.lines.add(subject == null
                    ? alarm == null ? "No producer is blocked and no address is full." : "No address is full."
                    : "No address or blocked connection matches '" + subject + "'.");
        }
        for (AddressView state : report.addresses()) {
            if (!text.lines.isEmpty()) {
                text.lines.add("");
            }
            text.address(state, subject);
        }
        if (report.omitted() > 0) {
            text.lines.add("");
            text.lines.add("… and " + report.omitted() + " more");
        }
        return text.lines.stream().map(TerminalEscaper::escape).toList();
    }

    /** Lists the waiting connections, except those that {@code shown} lists as the producers of a full address. */
    static List<String> lines(WaitReport report, AddressReport shown) {
        Set<String> listed = shown.addresses().stream().flatMap(address -> address.blockedProducers().stream())
                .map(BlockedProducer::connection).collect(Collectors.toSet());
        List<String> lines = new ArrayList<>();
        for (WaitReport.Entry wait : report.waits()) {
            if (!wait.reason().equals(WaitReason.FULL_ADDRESS.label()) || !listed.containsAll(wait.connections())) {
                lines.add(UnitFormat.count(wait.count(), "connection") + " in virtual host " + wait.virtualHost()
                        + " waiting for " + wait.waitsFor());
                lines.add("  held by " + wait.holder()
                        + (wait.waitingMillis() == 0 ? "" : ", for " + UnitFormat.millis(wait.waitingMillis())));
                wait.clients().forEach(name -> lines.add("  " + name));
            }
        }
        return lines.stream().map(TerminalEscaper::escape).toList();
    }

    /**
     * Returns a phrase such as {@code queue orders is full: 20 of 20 messages, policy block}; empty if nothing blocks.
     *
     * @param address the publish target; null for any address in the virtual host
     */
    static String blockedReason(AddressReport report, String virtualHost, @Nullable String address) {
        // An alarm blocks only some producers, so an address that is known to block takes precedence.
        if (report.resourceAlarm() != null && report.resourceAlarm().blocksAllProducers()) {
            return report.resourceAlarm().reason();
        }
        return report.addresses().stream()
                .filter(state -> state.kind().equals("virtual host")
                        ? state.address().equals(virtualHost)
                        : state.virtualHost().equals(virtualHost)
                                && (address == null || state.address().equals(address)))
                .filter(state -> !state.blockedProducers().isEmpty())
                .findFirst()
                .map(state -> state.kind() + " " + state.address() + " is full: " + usageAtLimit(state) + ", policy "
                        + state.limits().policy())
                .orElse(report.resourceAlarm() == null ? "" : report.resourceAlarm().reason());
    }

    private static String usageAtLimit(AddressView state) {
        LimitsView limits = state.limits();
        boolean byMessages = !isPaging(limits) && limits.maxMessages() >= 0;
        boolean byBytes = !isPaging(limits) && limits.maxBytes() >= 0;
        String messages = state.usedMessages() + " of " + UnitFormat.count(limits.maxMessages(), "message");
        String bytes = UnitFormat.bytes(state.usedBytes()) + " of " + UnitFormat.bytes(limits.maxBytes());
        return byMessages && byBytes
                ? bytes + ", " + messages
                : byMessages ? messages : byBytes ? bytes : used(state);
    }

    private void address(AddressView state, @Nullable String subject) {
        List<BlockedProducer> named = state.blockedProducers().stream()
                .filter(each -> subject != null && !subject.equals(state.address()) && each.client().contains(subject))
                .toList();
        List<BlockedProducer> producers = named.isEmpty() ? state.blockedProducers() : named;
        int blocked = producers.size();
        // An alarm or a rate limit can still block producers, which the other sections report.
        String summary = blocked == 0
                ? "no producers blocked by a size limit"
                : UnitFormat.count(blocked, "producer") + " blocked";
        String where = state.kind().equals("virtual host") ? "" : " in virtual host " + state.virtualHost();
        lines.add(state.kind() + " " + state.address() + where + ": " + summary);
        if (state.kind().equals("queue")) {
            state.queues().stream().map(QueueUsage::subscription).filter(Objects::nonNull)
                    .forEach(subscription -> lines.add("  " + subscription));
        }
        lines.add("  usage: " + used(state) + "; policy " + state.limits().policy());
        if (state.creditMessages() > 0) {
            lines.add("  " + UnitFormat.count(state.creditMessages(), "message") + " and "
                    + UnitFormat.bytes(state.creditBytes())
                    + " of that are reserved as producer credit");
        }
        if (state.deferredMessages() > 0) {
            lines.add("  " + UnitFormat.count(state.deferredMessages(), "message")
                    + " accepted and waiting for capacity (deferred)");
        }
        lost(state);
        producers.stream().limit(MAX_LISTED).forEach(this::producer);
        omitted(blocked, "producer");
        if (blocked > 0 || state.deferredMessages() > 0) {
            queues(state.queues());
        } else if (state.queues().stream().anyMatch(queue -> queue.rule() != null)) {
            lines.add("  consumers and their slow-consumer thresholds:");
            state.queues().stream().limit(MAX_LISTED).forEach(this::queue);
        }
    }

    private static boolean isPaging(LimitsView limits) {
        return limits.policy().equals("page");
    }

    /** Formats {@code 10.0 MiB of 10.0 MiB, 97 messages}. With policy page, the size limits apply to memory only. */
    private static String used(AddressView state) {
        LimitsView limits = state.limits();
        boolean pages = isPaging(limits);
        long max = pages ? limits.pageLimitBytes() : limits.maxBytes();
        String bytes =
                UnitFormat.bytes(state.usedBytes()) + (max < 0 ? "" : " of " + UnitFormat.bytes(max));
        String messages = pages || limits.maxMessages() < 0
                ? UnitFormat.count(state.usedMessages(), "message")
                : state.usedMessages() + " of " + UnitFormat.count(limits.maxMessages(), "message");
        return bytes + ", " + messages + (pages ? inMemory(limits) : "");
    }

    private static String inMemory(LimitsView limits) {
        List<String> max = new ArrayList<>();
        if (limits.maxBytes() >= 0) {
            max.add(UnitFormat.bytes(limits.maxBytes()));
        }
        if (limits.maxMessages() >= 0) {
            max.add(UnitFormat.count(limits.maxMessages(), "message"));
        }
        return max.isEmpty() ? "" : ", memory limit " + String.join(" and ", max);
    }

    private void lost(AddressView state) {
        if (state.droppedMessages() > 0) {
            lines.add("  " + UnitFormat.count(state.droppedMessages(), "message") + " dropped so far");
        }
        if (state.refusedMessages() > 0) {
            lines.add("  " + UnitFormat.count(state.refusedMessages(), "message") + " refused so far");
        }
    }

    private void producer(BlockedProducer blocked) {
        lines.add("  " + blocked.position() + ". " + blocked.producer() + " of " + blocked.client()
                + " blocked for " + UnitFormat.millis(blocked.blockedMillis()) + " by " + blocked.limit()
                + (blocked.parkedMessages() == 0
                        ? ""
                        : ", with " + UnitFormat.count(blocked.parkedMessages(), "message")
                                + ", " + UnitFormat.bytes(blocked.parkedBytes())));
        if (blocked.awaitsResumeThreshold()) {
            lines.add("     its message would fit, but producers resume only when usage falls to the resume-threshold");
        }
    }

    private void queues(List<QueueUsage> queues) {
        if (queues.isEmpty()) {
            lines.add("  no messages are queued; capacity is released when in-flight messages complete");
            return;
        }
        lines.add("  consumers that can free capacity:");
        queues.stream().limit(MAX_LISTED).forEach(this::queue);
        omitted(queues.size(), "queue");
    }

    private void queue(QueueUsage queue) {
        lines.add("    " + Objects.requireNonNullElse(queue.subscription(), "queue " + queue.name()) + ": "
                + queue.readyMessages() + " ready, "
                + (queue.delayedMessages() == 0 ? "" : queue.delayedMessages() + " delayed, ")
                + queue.unsettledMessages() + " unacknowledged"
                + (queue.consumers().isEmpty() ? ", no consumers" : "")
                + (queue.paused() ? "; delivery paused by an operator" : ""));
        for (ConsumerUsage consumer : queue.consumers().stream().limit(MAX_LISTED).toList()) {
            lines.add("      consumer " + consumer.tag() + " of " + consumer.client() + ": "
                    + consumer.unsettledMessages() + " unacknowledged, acknowledges "
                    + String.format(Locale.ROOT, "%.1f", consumer.settledPerSecond()) + " per second");
            if (queue.rule() != null && consumer.lag() != null) {
                lines.add("        " + thresholds(queue.rule(), consumer, consumer.lag()));
            }
        }
        omitted(queue.consumers().size(), "consumer");
    }

    /** Formats {@code message-count 12 of 50, message-age 1.2 s of 10 min 0 s: not slow}. */
    private static String thresholds(SlowConsumerRule rule, ConsumerUsage consumer, ConsumerLag lag) {
        List<String> parts = new ArrayList<>();
        if (rule.maxMessages() >= 0) {
            parts.add("message-count " + lag.messages() + " of " + rule.maxMessages());
        }
        if (rule.maxBytes() >= 0) {
            parts.add("depth " + UnitFormat.bytes(lag.bytes()) + " of " + UnitFormat.bytes(rule.maxBytes()));
        }
        if (rule.maxAgeMillis() >= 0) {
            parts.add("message-age " + UnitFormat.millis(lag.oldestMillis()) + " of "
                    + UnitFormat.millis(rule.maxAgeMillis()));
        }
        if (rule.minPerSecond() >= 0) {
            parts.add("rate "
                    + (lag.perSecond() < 0 ? "?" : String.format(Locale.ROOT, "%.1f", lag.perSecond()))
                    + ", minimum " + rule.minPerSecond() + " per second");
        }
        return String.join(", ", parts) + (consumer.isSlow()
                ? ": slow for " + UnitFormat.millis(consumer.slowMillis()) + " (policy " + rule.policy() + ")"
                : ": not slow");
    }

    private void omitted(int count, String label) {
        if (count > MAX_LISTED) {
            lines.add("  … and " + UnitFormat.count(count - MAX_LISTED, "more " + label));
        }
    }
}
