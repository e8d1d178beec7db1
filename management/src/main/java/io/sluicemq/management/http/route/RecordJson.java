package io.sluicemq.management.http.route;

import com.fasterxml.jackson.annotation.JacksonAnnotationsInside;
import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.annotation.JsonSetter;
import com.fasterxml.jackson.annotation.Nulls;
import io.sluicemq.api.admin.AddressView;
import io.sluicemq.api.admin.LimitsView;
import io.sluicemq.api.admin.XaBranchView;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.util.List;
import tools.jackson.core.JsonGenerator;
import tools.jackson.core.JsonParser;
import tools.jackson.databind.DeserializationContext;
import tools.jackson.databind.DeserializationFeature;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.PropertyNamingStrategies;
import tools.jackson.databind.SerializationContext;
import tools.jackson.databind.ValueDeserializer;
import tools.jackson.databind.ValueSerializer;
import tools.jackson.databind.annotation.JsonDeserialize;
import tools.jackson.databind.annotation.JsonSerialize;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.ObjectNode;
import tools.jackson.databind.ser.std.ToStringSerializer;

/**
 * Binds records to the JSON of SluiceMQ's own responses, for the server and the command line. A component's field is
 * its name in snake case, with {@code vhost} for {@code virtualHost} and {@code _ms} for {@code Millis}. The mix-ins
 * list the exceptions, because the {@code api} module does not depend on Jackson.
 */
public final class RecordJson {

    /** A negative number means "none" and is null in JSON. A rate is rounded to one decimal place. */
    @Retention(RetentionPolicy.RUNTIME)
    @JacksonAnnotationsInside
    @JsonSerialize(using = QuantityWriter.class)
    @JsonDeserialize(using = QuantityReader.class)
    @interface Quantity {}

    record AddressFields(@JsonProperty("waiting") Object blockedProducers) {}

    record LimitsFields(
            @Quantity @JsonProperty("max_size_bytes") long maxBytes,
            @Quantity long maxMessages,
            @Quantity long pageLimitBytes) {}

    record ProducerFields(@JsonProperty("waiting_ms") long blockedMillis) {}

    record QueueFields(
            @JsonProperty("messages_ready") long readyMessages,
            @JsonProperty("messages_delayed") long delayedMessages,
            @JsonProperty("messages_unacknowledged") long unsettledMessages,
            @JsonProperty("slow_consumer_rule") Object rule) {}

    record RuleFields(
            @Quantity @JsonProperty("message_count") long maxMessages,
            @Quantity @JsonProperty("depth_bytes") long maxBytes,
            @Quantity @JsonProperty("message_age_ms") long maxAgeMillis,
            @Quantity @JsonProperty("messages_per_second") long minPerSecond) {}

    record ConsumerFields(
            @JsonProperty("consumer_tag") String tag,
            @JsonProperty("messages_unacknowledged") long unsettledMessages,
            @Quantity @JsonProperty("acknowledged_per_second") double settledPerSecond,
            @Quantity long slowMillis,
            @JsonProperty("measure") Object lag) {}

    record LagFields(@Quantity @JsonProperty("messages_per_second") double perSecond) {}

    record XaBranchFields(@JsonSerialize(using = ToStringSerializer.class) Object xid) {}

    private static final JsonMapper MAPPER = JsonMapper.builder()
            .propertyNamingStrategy(new PropertyNamingStrategies.SnakeCaseStrategy() {
                @Override
                public String translate(String name) {
                    return super.translate(name.replace("virtualHost", "vhost").replace("Millis", "Ms"));
                }
            })
            .addMixIn(AddressView.class, AddressFields.class)
            .addMixIn(LimitsView.class, LimitsFields.class)
            .addMixIn(AddressView.BlockedProducer.class, ProducerFields.class)
            .addMixIn(AddressView.QueueUsage.class, QueueFields.class)
            .addMixIn(AddressView.SlowConsumerRule.class, RuleFields.class)
            .addMixIn(AddressView.ConsumerUsage.class, ConsumerFields.class)
            .addMixIn(AddressView.ConsumerLag.class, LagFields.class)
            .addMixIn(XaBranchView.class, XaBranchFields.class)
            .withConfigOverride(List.class,
                    list -> list.setNullHandling(JsonSetter.Value.forValueNulls(Nulls.AS_EMPTY)))
            .disable(DeserializationFeature.FAIL_ON_NULL_FOR_PRIMITIVES)
            .build();

    private RecordJson() {}

    public static ObjectNode write(Record value) {
        return MAPPER.valueToTree(value);
    }

    /** Ignores unknown fields, and reads an absent number as 0 and an absent list as empty. */
    public static <T extends Record> T read(JsonNode json, Class<T> type) {
        return MAPPER.treeToValue(json, type);
    }

    static final class QuantityWriter extends ValueSerializer<Number> {
        @Override
        public void serialize(Number value, JsonGenerator out, SerializationContext context) {
            if (value.doubleValue() < 0) {
                out.writeNull();
            } else if (value instanceof Double rate) {
                out.writeNumber(CommonJsonFields.rounded(rate));
            } else {
                out.writeNumber(value.longValue());
            }
        }
    }

    static final class QuantityReader extends ValueDeserializer<Number> {
        @Override
        public Number deserialize(JsonParser in, DeserializationContext context) {
            return in.getNumberValue();
        }

        @Override
        public Number getNullValue(DeserializationContext context) {
            return -1;
        }
    }
}
