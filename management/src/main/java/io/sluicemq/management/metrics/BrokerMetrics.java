package io.sluicemq.management.metrics;

import static io.sluicemq.management.metrics.Metric.counter;
import static io.sluicemq.management.metrics.Metric.gauge;
import static io.sluicemq.management.metrics.Metric.histogram;

import io.sluicemq.api.operate.LimitsView;
import io.sluicemq.api.operate.Measures.OfAddress;
import io.sluicemq.api.operate.QueueView;
import io.sluicemq.api.operate.ServerMeasures;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.ToDoubleFunction;
import java.util.function.ToLongFunction;
import java.util.stream.Stream;

/** Defines all broker metrics, in documentation order. */
final class BrokerMetrics {

    /** Labels the aggregate series. Their virtual host label is empty, so they cannot clash with a real name. */
    static final String OTHERS = "(others)";

    private static final double NANOS = TimeUnit.SECONDS.toNanos(1);
    private static final double MILLIS = 1_000;

    static final List<Metric> ALL = Stream.of(
            broker(), messages(), publishers(), memory(), slowConsumers(), clients(), loops(), log(), queues(),
            addresses()).flatMap(List::stream).toList();

    private BrokerMetrics() {}

    private static Metric.Source count(String name) {
        return (of, points) -> points.add(of.counter(name));
    }

    private static Metric.Source one(ToDoubleFunction<Gathered> value) {
        return (of, points) -> points.add(value.applyAsDouble(of));
    }

    private static List<Metric> broker() {
        return List.of(
                new Metric("sluicemq_info", Metric.Type.INFO, "Broker version; always 1.", List.of("version"),
                        (of, points) -> points.add(1, of.version())),
                gauge("sluicemq_start_time_seconds", "Broker start time in seconds since the Unix epoch.",
                        one(of -> of.startedMillis() / MILLIS)),
                gauge("sluicemq_queues", "Queues in all virtual hosts.", count("queues")),
                gauge("sluicemq_exchanges", "Exchanges declared by clients.", count("exchanges")),
                gauge("sluicemq_bindings", "Bindings created by clients.", count("bindings")),
                counter("sluicemq_failed_checks_total", "Periodic checks that failed with an internal error.",
                        count("failedChecks")),
                counter("sluicemq_failed_tasks_total", "Event loop tasks that failed with an internal error.",
                        one(of -> of.server().failedTasks())),
                gauge("sluicemq_gathering_seconds", "Time taken to collect metrics from all event loops.",
                        one(of -> of.nanos() / NANOS)));
    }

    private static List<Metric> messages() {
        return List.of(
                counter("sluicemq_messages_published_total",
                        "Messages accepted from producers, including unroutable ones.", count("published")),
                counter("sluicemq_messages_delivered_total",
                        "Messages delivered to consumers, including redeliveries.", count("delivered")),
                counter("sluicemq_messages_redelivered_total", "Messages redelivered to consumers.",
                        count("redelivered")),
                counter("sluicemq_messages_acknowledged_total", "Messages acknowledged by consumers.",
                        count("acknowledged")),
                counter("sluicemq_messages_dead_lettered_total",
                        "Messages republished to a dead-letter exchange or address.", count("deadLettered")),
                counter("sluicemq_messages_dropped_total",
                        "Messages dropped, by reason: `length-limit`, `expired`, `rejected` (no dead-letter"
                                + " destination), `policy` (drop policy), `ring` (evicted by newer messages), `cycle`"
                                + " (dead-letter loop), `reply` (slow direct reply-to consumer) or `unconfirmed`"
                                + " (parked when the connection was lost).",
                        BrokerMetrics::dropped).by("reason"),
                counter("sluicemq_messages_refused_total",
                        "Publishes rejected by the `fail` policy, by `block-timeout`, or as larger than the limit.",
                        count("refusedByPolicy")),
                gauge("sluicemq_messages", "Messages in queues, by state: `ready`, `unsettled` or `delayed`.",
                        (of, points) -> {
                            points.add(of.counter("readyMessages"), "ready");
                            points.add(of.counter("unsettledMessages"), "unsettled");
                            points.add(of.counter("delayedMessages"), "delayed");
                        }).by("state"));
    }

    private static void dropped(Gathered of, Points points) {
        points.add(of.counter("droppedByLimit"), "length-limit");
        points.add(of.counter("droppedByExpiry"), "expired");
        points.add(of.counter("droppedByRejection"), "rejected");
        points.add(of.counter("droppedByPolicy") - of.counter("cycled"), "policy");
        points.add(of.counter("cycled"), "ring");
        points.add(of.counter("droppedInCycles"), "cycle");
        points.add(of.counter("droppedReplies"), "reply");
        points.add(of.counter("droppedUnconfirmed"), "unconfirmed");
    }

    private static List<Metric> publishers() {
        return List.of(
                gauge("sluicemq_producers_held", "Producers blocked waiting for address capacity or credit.",
                        one(of -> of.broker().holdsNow())),
                counter("sluicemq_producer_holds_total", "Number of times a producer became blocked.",
                        one(of -> of.broker().holdsBegun())),
                histogram("sluicemq_producer_hold_seconds", "Time producers were blocked, recorded on resuming.",
                        (of, points) -> points.add(of.broker().holdNanos(), NANOS)),
                gauge("sluicemq_messages_parked", "Received messages waiting for address capacity.",
                        count("parkedMessages")),
                gauge("sluicemq_parked_bytes", "Size of parked messages.", count("parkedBytes")),
                gauge("sluicemq_credit_lines", "Producers that use credit (AMQP 1.0 links).",
                        one(of -> of.broker().creditLines())),
                gauge("sluicemq_publish_answers_outstanding", "Publishes awaiting a confirm or outcome.",
                        one(of -> of.broker().answersOutstanding())),
                counter("sluicemq_publish_answers_total", "Publisher confirms, by result: `confirmed` or `refused`.",
                        (of, points) -> {
                            points.add(
                                    of.broker().answersGiven() - of.broker().answersRefused(), "confirmed");
                            points.add(of.broker().answersRefused(), "refused");
                        }).by("result"),
                histogram("sluicemq_publish_answer_seconds",
                        "Publisher confirm latency, sampled for at most one publish in 256.",
                        (of, points) -> points.add(of.broker().answerNanos(), NANOS)));
    }

    private static List<Metric> memory() {
        return List.of(
                gauge("sluicemq_memory_used_bytes", "Memory used by messages.", count("messageBytes")),
                gauge("sluicemq_memory_limit_bytes", "Memory limit for messages.",
                        one(of -> of.broker().memoryLimitBytes())),
                gauge("sluicemq_shortage", "1 while a memory or disk alarm blocks all producers, else 0.",
                        one(of -> of.broker().shortage().isPresent() ? 1 : 0)),
                counter("sluicemq_shortage_seconds_total", "Total duration of resource alarms.",
                        one(of -> of.broker().shortNanos() / NANOS)),
                counter("sluicemq_page_outs_total", "Messages paged out to the journal.", count("pagedOut")),
                counter("sluicemq_page_out_bytes_total", "Bytes paged out to the journal.", count("pagedOutBytes")),
                counter("sluicemq_read_backs_total", "Messages paged in from the journal.", count("readBack")),
                counter("sluicemq_read_back_bytes_total", "Bytes paged in from the journal.", count("readBackBytes")),
                gauge("sluicemq_network_buffer_bytes", "Off-heap memory used by socket buffers.",
                        one(of -> of.server().networkBytes())));
    }

    private static List<Metric> slowConsumers() {
        return List.of(
                gauge("sluicemq_slow_consumers", "Consumers and offline subscriptions currently marked as slow.",
                        count("slowConsumers")),
                counter("sluicemq_slow_consumer_events_total",
                        "Slow-consumer detections, by action: `none`, `disconnect`, `disconnect-and-keep`, `block`,"
                                + " `delete`, `keep` or `keep-for-owner`.",
                        (of, points) -> of.broker().slowConsumers()
                                .forEach((action, times) -> points.add(times, action)))
                        .by("action"),
                counter("sluicemq_consumers_cut_total", "Slow consumers disconnected by the broker.",
                        count("consumersCut")));
    }

    private static List<Metric> clients() {
        return List.of(
                gauge("sluicemq_connections", "Client connections, by protocol.",
                        (of, points) -> of.broker().protocols()
                                .forEach((name, has) -> points.add(has.connections(), name)))
                        .by("protocol"),
                gauge("sluicemq_channels", "Channels or sessions, by protocol.",
                        (of, points) -> of.broker().protocols()
                                .forEach((name, has) -> points.add(has.channels(), name)))
                        .by("protocol"),
                gauge("sluicemq_consumers", "Consumers, by protocol.",
                        (of, points) -> of.broker().protocols()
                                .forEach((name, has) -> points.add(has.consumers(), name)))
                        .by("protocol"),
                gauge("sluicemq_links_kept", "AMQP 1.0 links retained for clients to resume.",
                        count("keptLinks")),
                gauge("sluicemq_deliveries_kept", "Deliveries of suspended links.", count("keptDeliveries")),
                counter("sluicemq_logins_refused_total", "Failed logins over all protocols and HTTP.",
                        one(of -> of.server().loginsRefused())),
                listener(gauge("sluicemq_listener_connections", "Open connections, by listener.", null),
                        ServerMeasures.OfListener::open),
                listener(gauge("sluicemq_listener_unauthenticated", "Connections not yet authenticated.", null),
                        ServerMeasures.OfListener::unauthenticated),
                listener(counter("sluicemq_listener_accepted_total", "Connections accepted.", null),
                        ServerMeasures.OfListener::accepted),
                listener(counter("sluicemq_listener_refused_total",
                        "Connections refused because of a limit or during shutdown.", null),
                        ServerMeasures.OfListener::refused),
                listener(counter("sluicemq_listener_unknown_protocol_total",
                        "Connections that sent an unrecognised protocol header.", null),
                        ServerMeasures.OfListener::unknownProtocol),
                listener(counter("sluicemq_listener_received_bytes_total", "Bytes read from sockets.", null),
                        ServerMeasures.OfListener::bytesIn),
                listener(counter("sluicemq_listener_sent_bytes_total", "Bytes written to sockets.", null),
                        ServerMeasures.OfListener::bytesOut));
    }

    private static Metric listener(Metric metric, ToLongFunction<ServerMeasures.OfListener> value) {
        return new Metric(
                metric.name(), metric.type(), metric.help(), List.of("listener"),
                (of, points) -> of.server().listeners()
                        .forEach((name, counted) -> points.add(value.applyAsLong(counted), name)));
    }

    private static List<Metric> loops() {
        return List.of(
                gauge("sluicemq_loop_lag_seconds", "Time the event loop took to respond to this scrape.",
                        (of, points) -> of.broker().loops()
                                .forEach(loop -> points.add(loop.lagNanos() / NANOS, loop(loop.index()))))
                        .by("loop"),
                gauge("sluicemq_loop_connections", "Connections owned by the event loop.",
                        (of, points) -> of.broker().loops()
                                .forEach(loop -> points.add(loop.connections(), loop(loop.index()))))
                        .by("loop"),
                gauge("sluicemq_loop_queues", "Queues owned by the event loop.",
                        (of, points) -> of.broker().loops()
                                .forEach(loop -> points.add(loop.queues(), loop(loop.index()))))
                        .by("loop"),
                counter("sluicemq_loop_rests_total",
                        "Number of times the event loop delayed reads to batch input (`max-read-delay`).",
                        (of, points) -> rests(of, points, ServerMeasures.OfRests::count, 1)).by("loop"),
                counter("sluicemq_loop_rest_seconds_total", "Total requested duration of read delays.",
                        (of, points) -> rests(of, points, ServerMeasures.OfRests::nanos, NANOS)).by("loop"));
    }

    private static void rests(
            Gathered of, Points points, ToLongFunction<ServerMeasures.OfRests> value, double perUnit) {
        for (int i = 0; i < of.server().rests().size(); i++) {
            points.add(value.applyAsLong(of.server().rests().get(i)) / perUnit, loop(i));
        }
    }

    private static String loop(int index) {
        return Integer.toString(index);
    }

    private static List<Metric> log() {
        return List.of(
                logged(gauge("sluicemq_log_position_bytes", "Position of the next journal record.", null),
                        ServerMeasures.OfLog::endPosition),
                logged(gauge("sluicemq_log_durable_position_bytes", "Last durable journal position.", null),
                        ServerMeasures.OfLog::durablePosition),
                histogram("sluicemq_log_sync_seconds", "Duration of journal syncs.",
                        (of, points) -> of.server().log().ifPresent(log -> points.add(log.syncNanos(), NANOS))),
                histogram("sluicemq_log_sync_batch_bytes", "Bytes made durable per journal sync.",
                        (of, points) -> of.server().log().ifPresent(log -> points.add(log.syncBytes(), 1))),
                logged(gauge("sluicemq_log_segments", "Number of journal segments.", null),
                        ServerMeasures.OfLog::segments),
                logged(gauge("sluicemq_log_segment_bytes", "Disk space used by journal segments.", null),
                        ServerMeasures.OfLog::segmentBytes),
                logged(gauge("sluicemq_log_retained_bytes", "Size of live messages in the journal.", null),
                        ServerMeasures.OfLog::retainedBytes),
                gauge("sluicemq_log_limit_bytes",
                        "Journal size limit (`storage.max-size`); absent if unlimited.",
                        (of, points) -> of.server().log()
                                .filter(log -> log.limitBytes() >= 0)
                                .ifPresent(log -> points.add(log.limitBytes()))),
                logged(gauge("sluicemq_disk_free_bytes", "Free space on the journal's file system.", null),
                        ServerMeasures.OfLog::freeBytes),
                logged(gauge("sluicemq_disk_floor_bytes",
                        "Minimum free disk space (`storage.disk-free-limit`).", null),
                        ServerMeasures.OfLog::floorBytes));
    }

    private static Metric logged(Metric metric, ToLongFunction<ServerMeasures.OfLog> value) {
        return new Metric(
                metric.name(), metric.type(), metric.help(), metric.labels(),
                (of, points) -> of.server().log().ifPresent(log -> points.add(value.applyAsLong(log))));
    }

    // ---- per-queue metrics

    private static List<Metric> queues() {
        return List.of(
                gauge("sluicemq_queues_in_others", "Number of queues aggregated under the label `(others)`.",
                        one(of -> of.queues().others().size())),
                gauge("sluicemq_queue_messages", "Messages in the queue, by state: `ready`, `unsettled` or `delayed`.",
                        (of, points) -> {
                            byState(of, points, "ready", QueueView::readyMessages);
                            byState(of, points, "unsettled", QueueView::unsettledMessages);
                            byState(of, points, "delayed", QueueView::delayedMessages);
                        }).by("virtual_host", "queue", "state"),
                gauge("sluicemq_queue_bytes", "Size of the queue's messages, including paged-out ones, by state.",
                        (of, points) -> {
                            byState(of, points, "ready", QueueView::readyBytes);
                            byState(of, points, "unsettled", QueueView::unsettledBytes);
                            byState(of, points, "delayed", QueueView::delayedBytes);
                        }).by("virtual_host", "queue", "state"),
                queue(gauge("sluicemq_queue_memory_bytes", "Size of the queue's ready messages in memory.", null),
                        QueueView::residentBytes),
                gauge("sluicemq_queue_oldest_message_age_seconds",
                        "Age of the oldest ready message; absent if there is none or paging makes it unknown."
                                + " For `(others)`, the maximum.",
                        BrokerMetrics::ages).by("virtual_host", "queue"),
                queue(gauge("sluicemq_queue_consumers", "Consumers of a queue.", null), QueueView::consumers),
                queue(gauge("sluicemq_queue_producers_waiting", "Producers blocked on the queue.", null),
                        QueueView::waitingProducers),
                queue(gauge("sluicemq_queue_paused", "1 if an operator has paused the queue, else 0.", null),
                        queue -> queue.paused() ? 1 : 0),
                counter("sluicemq_queue_published_total", "Messages added to the queue.",
                        (of, points) -> sums(of, points, queue -> queue.rates().in(), 0))
                        .by("virtual_host", "queue"),
                counter("sluicemq_queue_delivered_total", "Messages delivered from the queue.",
                        (of, points) -> sums(of, points, queue -> queue.rates().out(), 1))
                        .by("virtual_host", "queue"),
                counter("sluicemq_queue_acknowledged_total", "Messages acknowledged by the queue's consumers.",
                        (of, points) -> sums(of, points, queue -> queue.rates().acknowledged(), 2))
                        .by("virtual_host", "queue"));
    }

    private static void byState(Gathered of, Points points, String state, ToLongFunction<QueueView> value) {
        for (QueueView queue : of.queues().named()) {
            points.add(value.applyAsLong(queue), queue.facts().virtualHost(), queue.name(), state);
        }
        if (!of.queues().others().isEmpty()) {
            points.add(of.queues().others().stream().mapToLong(value).sum(), "", OTHERS, state);
        }
    }

    private static Metric queue(Metric metric, ToLongFunction<QueueView> value) {
        return new Metric(
                metric.name(), metric.type(), metric.help(), List.of("virtual_host", "queue"), (of, points) -> {
                    for (QueueView queue : of.queues().named()) {
                        points.add(value.applyAsLong(queue), queue.facts().virtualHost(), queue.name());
                    }
                    if (!of.queues().others().isEmpty()) {
                        points.add(of.queues().others().stream().mapToLong(value).sum(), "", OTHERS);
                    }
                });
    }

    private static void ages(Gathered of, Points points) {
        for (QueueView queue : of.queues().named()) {
            if (queue.oldestMillis() >= 0) {
                points.add(queue.oldestMillis() / MILLIS, queue.facts().virtualHost(), queue.name());
            }
        }
        of.queues().others().stream().mapToLong(QueueView::oldestMillis).filter(age -> age >= 0).max()
                .ifPresent(age -> points.add(age / MILLIS, "", OTHERS));
    }

    private static void sums(Gathered of, Points points, ToLongFunction<QueueView> value, int ofOthers) {
        for (QueueView queue : of.queues().named()) {
            points.add(value.applyAsLong(queue), queue.facts().virtualHost(), queue.name());
        }
        if (!of.queues().others().isEmpty()) {
            points.add(of.queueSums()[ofOthers], "", OTHERS);
        }
    }

    // ---- per-address metrics

    private static List<Metric> addresses() {
        return List.of(
                gauge("sluicemq_addresses_in_others", "Number of addresses aggregated under the label `(others)`.",
                        one(of -> of.addresses().others().size())),
                address(gauge("sluicemq_address_used_bytes",
                        "Bytes stored or reserved in an address that has a limit or blocked producers.", null),
                        OfAddress::usedBytes),
                address(gauge("sluicemq_address_used_messages", "Messages stored or reserved in the address.", null), OfAddress::usedMessages),
                limit(gauge("sluicemq_address_limit_bytes",
                        "Address size limit (in memory, for the `page` policy); absent if unlimited.", null),
                        LimitsView::maxBytes),
                limit(gauge("sluicemq_address_limit_messages", "Address message limit; absent if unlimited.", null), LimitsView::maxMessages),
                limit(gauge("sluicemq_address_page_limit_bytes",
                        "Limit on memory and journal bytes together for the `page` policy; absent if unlimited.",
                        null), LimitsView::pageLimitBytes),
                address(gauge("sluicemq_address_credit_bytes",
                        "Bytes reserved for producer credit; included in the used bytes.", null),
                        OfAddress::creditBytes),
                address(gauge("sluicemq_address_credit_messages", "Messages reserved for producer credit.", null),
                        OfAddress::creditMessages),
                address(gauge("sluicemq_address_producers_waiting", "Producers blocked on the address.", null),
                        OfAddress::waiting),
                gauge("sluicemq_address_longest_wait_seconds",
                        "Longest current wait of a blocked producer. For `(others)`, the maximum.",
                        BrokerMetrics::waits).by("virtual_host", "address", "kind"),
                counter("sluicemq_address_dropped_total", "Messages dropped by the address-full policy.",
                        (of, points) -> sums(of, points, 0, OfAddress::droppedMessages))
                        .by("virtual_host", "address", "kind"),
                counter("sluicemq_address_refused_total", "Messages rejected by the address-full policy.",
                        (of, points) -> sums(of, points, 1, OfAddress::refusedMessages))
                        .by("virtual_host", "address", "kind"));
    }

    private static Metric address(Metric metric, ToLongFunction<OfAddress> value) {
        return new Metric(
                metric.name(), metric.type(), metric.help(), List.of("virtual_host", "address", "kind"),
                (of, points) -> {
                    for (OfAddress each : of.addresses().named()) {
                        points.add(value.applyAsLong(each), each.virtualHost(), each.address(), each.kind());
                    }
                    if (!of.addresses().others().isEmpty()) {
                        points.add(of.addresses().others().stream().mapToLong(value).sum(), "", OTHERS, "");
                    }
                });
    }

    /** Limits have no aggregate series, because their sum is meaningless. */
    private static Metric limit(Metric metric, ToLongFunction<LimitsView> value) {
        return new Metric(
                metric.name(), metric.type(), metric.help(), List.of("virtual_host", "address", "kind", "policy"),
                (of, points) -> {
                    for (OfAddress each : of.addresses().named()) {
                        long limit = value.applyAsLong(each.limits());
                        if (limit >= 0) {
                            points.add(
                                    limit, each.virtualHost(), each.address(), each.kind(), each.limits().policy());
                        }
                    }
                });
    }

    private static void waits(Gathered of, Points points) {
        for (OfAddress each : of.addresses().named()) {
            points.add(each.waitingMillis() / MILLIS, each.virtualHost(), each.address(), each.kind());
        }
        of.addresses().others().stream().mapToLong(OfAddress::waitingMillis).max()
                .ifPresent(wait -> points.add(wait / MILLIS, "", OTHERS, ""));
    }

    private static void sums(Gathered of, Points points, int ofOthers, ToLongFunction<OfAddress> value) {
        for (OfAddress each : of.addresses().named()) {
            points.add(value.applyAsLong(each), each.virtualHost(), each.address(), each.kind());
        }
        if (!of.addresses().others().isEmpty()) {
            points.add(of.addressSums()[ofOthers], "", OTHERS, "");
        }
    }
}
