package io.sluicemq.management.http.flow;

import io.sluicemq.api.admin.AddressView;
import io.sluicemq.api.admin.AddressView.BlockedProducer;
import io.sluicemq.api.admin.AddressView.ConsumerLag;
import io.sluicemq.api.admin.AddressView.ConsumerUsage;
import io.sluicemq.api.admin.AddressView.QueueUsage;
import io.sluicemq.api.admin.AddressView.SlowConsumerRule;
import io.sluicemq.api.admin.LimitsView;
import io.sluicemq.api.admin.ResourceAlarmView;
import io.sluicemq.api.admin.ResourceHolderView;
import io.sluicemq.management.http.route.ApiJson;
import io.sluicemq.management.http.route.CommonJsonFields;
import java.util.List;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/**
 * The response to {@code why}, and the JSON form of addresses. Shared by the HTTP API, the admin socket and the CLI.
 *
 * @param omitted the number of further addresses that did not fit the response
 * @param alarm the active resource alarm; null if there is none
 * @param holders the largest holders of the alarm's resource
 */
public record AddressReport(
        List<AddressView> addresses, int omitted, ResourceAlarmView alarm, List<ResourceHolderView> holders) {

    public AddressReport(List<AddressView> addresses, int omitted, ResourceAlarmView alarm) {
        this(addresses, omitted, alarm, List.of());
    }

    public ObjectNode toJson() {
        ObjectNode json = ApiJson.object();
        json.putArray("addresses").addAll(addresses.stream().map(address -> toJson(address)).toList());
        json.put("omitted", omitted).putNull("resource_alarm");
        if (alarm != null) {
            ArrayNode largest = json.putObject("resource_alarm")
                    .put("reason", alarm.reason())
                    .put("since_ms", alarm.sinceMillis())
                    .put("blocked", alarm.blocked())
                    .putArray("holders");
            holders.forEach(each -> largest.addObject()
                    .put("vhost", each.virtualHost())
                    .put("bytes", each.bytes())
                    .put("description", each.description()));
        }
        return json;
    }

    static ObjectNode toJson(AddressView address) {
        ObjectNode json = ApiJson.object()
                .put("vhost", address.virtualHost())
                .put("address", address.address())
                .put("kind", address.kind())
                .put("used_bytes", address.usedBytes())
                .put("used_messages", address.usedMessages())
                .put("peak_bytes", address.peakBytes())
                .put("credit_bytes", address.creditBytes())
                .put("credit_messages", address.creditMessages())
                .put("dropped_messages", address.droppedMessages())
                .put("refused_messages", address.rejectedMessages());
        json.set("limits", CommonJsonFields.limits(address.limits()));
        ArrayNode waiting = json.putArray("waiting");
        address.blockedProducers().forEach(each -> waiting.addObject()
                .put("position", each.position())
                .put("connection", each.connection())
                .put("producer", each.producer())
                .put("limit", each.limit())
                .put("waiting_ms", each.blockedMillis())
                .put("awaits_resume_threshold", each.awaitsResumeThreshold())
                .put("parked_messages", each.parkedMessages())
                .put("parked_bytes", each.parkedBytes()));
        ArrayNode queues = json.putArray("queues");
        for (QueueUsage usage : address.queues()) {
            ObjectNode queue = queues.addObject()
                    .put("name", usage.name())
                    .put("messages_ready", usage.readyMessages())
                    .put("messages_delayed", usage.delayedMessages())
                    .put("messages_unacknowledged", usage.unsettledMessages())
                    .put("paused", usage.paused());
            writeRule(queue, usage.rule());
            ArrayNode consumers = queue.putArray("consumers");
            usage.consumers().forEach(view -> writeLag(
                    consumers.addObject()
                            .put("connection", view.connection())
                            .put("consumer_tag", view.tag())
                            .put("messages_unacknowledged", view.unsettledMessages())
                            .put("acknowledged_per_second", CommonJsonFields.rounded(view.settledPerSecond()))
                            .put("slow", view.slowMillis() >= 0),
                    view));
        }
        return json;
    }

    /** Writes the slow-consumer thresholds; unset ones are null. */
    private static void writeRule(ObjectNode queue, SlowConsumerRule rule) {
        if (rule == null) {
            queue.putNull("slow_consumer_rule");
            return;
        }
        ObjectNode json = queue.putObject("slow_consumer_rule").put("policy", rule.policy());
        CommonJsonFields.limit(json, "message_count", rule.maxMessages());
        CommonJsonFields.limit(json, "depth_bytes", rule.maxBytes());
        CommonJsonFields.limit(json, "message_age_ms", rule.maxAgeMillis());
        CommonJsonFields.limit(json, "messages_per_second", rule.minPerSecond());
    }

    /** Writes the values that are compared with the slow-consumer thresholds. */
    private static void writeLag(ObjectNode consumer, ConsumerUsage view) {
        CommonJsonFields.limit(consumer, "slow_ms", view.slowMillis());
        ConsumerLag lag = view.lag();
        if (lag == null) {
            consumer.putNull("measure");
            return;
        }
        ObjectNode json = consumer.putObject("measure")
                .put("messages", lag.messages())
                .put("bytes", lag.bytes())
                .put("oldest_ms", lag.oldestMillis());
        if (lag.perSecond() < 0) {
            json.putNull("messages_per_second");
        } else {
            json.put("messages_per_second", CommonJsonFields.rounded(lag.perSecond()));
        }
    }

    /** Parses the response of {@code /api/why}. */
    public static AddressReport fromJson(JsonNode json) {
        JsonNode alarm = json.path("resource_alarm");
        return new AddressReport(
                json.path("addresses").valueStream().map(AddressReport::readAddress).toList(),
                json.path("omitted").asInt(0),
                alarm.isObject()
                        ? new ResourceAlarmView(
                                alarm.path("reason").asString(), alarm.path("since_ms").asLong(),
                                alarm.path("blocked").asString(ResourceAlarmView.ALL_PRODUCERS),
                                alarm.path("memory").asBoolean(false), alarm.path("disk").asBoolean(false))
                        : null,
                alarm.path("holders").valueStream().map(AddressReport::readHolder).toList());
    }

    private static ResourceHolderView readHolder(JsonNode json) {
        return new ResourceHolderView(
                json.path("vhost").asString(), json.path("bytes").asLong(), json.path("description").asString());
    }

    /** Parses items of {@code /api/addresses}. */
    public static AddressReport fromJson(List<JsonNode> addresses) {
        return new AddressReport(addresses.stream().map(AddressReport::readAddress).toList(), 0, null);
    }

    private static AddressView readAddress(JsonNode json) {
        JsonNode limits = json.path("limits");
        return new AddressView(
                json.path("vhost").asString(), json.path("address").asString(), json.path("kind").asString(),
                new LimitsView(
                        limits.path("policy").asString(), optional(limits, "max_size_bytes"),
                        optional(limits, "max_messages"), optional(limits, "page_limit_bytes")),
                json.path("used_bytes").asLong(), json.path("used_messages").asLong(),
                json.path("peak_bytes").asLong(), json.path("credit_bytes").asLong(),
                json.path("credit_messages").asLong(), json.path("dropped_messages").asLong(),
                json.path("refused_messages").asLong(),
                json.path("waiting").valueStream().map(AddressReport::readProducer).toList(),
                json.path("queues").valueStream().map(AddressReport::readQueue).toList());
    }

    private static BlockedProducer readProducer(JsonNode json) {
        return new BlockedProducer(
                json.path("connection").asString(), json.path("producer").asString(), json.path("limit").asString(),
                json.path("waiting_ms").asLong(), json.path("position").asInt(), json.path("parked_messages").asInt(),
                json.path("parked_bytes").asLong(), json.path("awaits_resume_threshold").asBoolean(false));
    }

    private static QueueUsage readQueue(JsonNode json) {
        JsonNode rule = json.path("slow_consumer_rule");
        return new QueueUsage(
                json.path("name").asString(), json.path("messages_ready").asLong(),
                json.path("messages_delayed").asLong(), json.path("messages_unacknowledged").asLong(),
                json.path("paused").asBoolean(false),
                json.path("consumers").valueStream().map(AddressReport::readConsumer).toList(),
                rule.isObject()
                        ? new SlowConsumerRule(
                                optional(rule, "message_count"), optional(rule, "depth_bytes"),
                                optional(rule, "message_age_ms"), optional(rule, "messages_per_second"),
                                rule.path("policy").asString())
                        : null);
    }

    private static ConsumerUsage readConsumer(JsonNode json) {
        JsonNode lag = json.path("measure");
        return new ConsumerUsage(
                json.path("connection").asString(), json.path("consumer_tag").asString(),
                json.path("messages_unacknowledged").asLong(), json.path("acknowledged_per_second").asDouble(),
                optional(json, "slow_ms"),
                lag.isObject()
                        ? new ConsumerLag(
                                lag.path("messages").asLong(), lag.path("bytes").asLong(),
                                lag.path("oldest_ms").asLong(), lag.path("messages_per_second").asDouble(-1))
                        : null);
    }

    private static long optional(JsonNode json, String name) {
        return json.path(name).asLong(-1);
    }
}
