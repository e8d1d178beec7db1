package io.sluicemq.management.http.flow;

import io.sluicemq.api.admin.AddressView;
import io.sluicemq.api.admin.ResourceAlarmView;
import io.sluicemq.api.admin.ResourceHolderView;
import io.sluicemq.management.http.route.RecordJson;
import java.util.List;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/**
 * The addresses and the resource alarm in the response of {@code /api/why}. Shared by the HTTP API and the CLI.
 *
 * @param omitted the number of further addresses that did not fit the response
 */
public record AddressReport(List<AddressView> addresses, int omitted, @Nullable Alarm resourceAlarm) {

    /** The part of a {@link ResourceAlarmView} that the response shows, with the largest holders of the resource. */
    public record Alarm(String reason, long sinceMillis, String blocked, List<ResourceHolderView> holders) {

        public static Alarm of(ResourceAlarmView alarm, List<ResourceHolderView> holders) {
            return new Alarm(alarm.reason(), alarm.sinceMillis(), alarm.blocked(), holders);
        }

        public boolean blocksAllProducers() {
            return blocked.equals(ResourceAlarmView.ALL_PRODUCERS);
        }
    }

    public ObjectNode toJson() {
        return RecordJson.write(this);
    }

    /** Parses the response of {@code /api/why}. */
    public static AddressReport fromJson(JsonNode json) {
        return RecordJson.read(json, AddressReport.class);
    }

    /** Parses items of {@code /api/addresses}. */
    public static AddressReport fromJson(List<JsonNode> addresses) {
        return new AddressReport(
                addresses.stream().map(address -> RecordJson.read(address, AddressView.class)).toList(), 0, null);
    }
}
