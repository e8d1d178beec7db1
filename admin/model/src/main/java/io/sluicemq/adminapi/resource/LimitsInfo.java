package io.sluicemq.adminapi.resource;

import io.sluicemq.adminapi.Merge;
import io.sluicemq.adminapi.RecordJson;
import io.sluicemq.api.admin.LimitsView;
import org.jspecify.annotations.Nullable;

/** See {@link LimitsView}. Null means no limit. */
@Merge(Merge.Rule.FIRST)
public record LimitsInfo(String policy, @Nullable Long maxSizeBytes, @Nullable Long maxMessages,
        @Nullable Long pageLimitBytes) {

    public static LimitsInfo of(LimitsView limits) {
        return new LimitsInfo(limits.policy(), RecordJson.quantity(limits.maxBytes()),
                RecordJson.quantity(limits.maxMessages()), RecordJson.quantity(limits.pageLimitBytes()));
    }

    /** With the policy {@code page}, the size limits apply to memory only. */
    public boolean pages() {
        return policy.equals("page");
    }
}
