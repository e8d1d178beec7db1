package io.sluicemq.adminapi.administration;

import io.sluicemq.adminapi.Omitted;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The response of a probe. A failed probe has {@code reasons}, and a degraded broker has {@code warnings}. */
public record ProbeStatus(
        String status, @Omitted @Nullable List<ProbeFinding> reasons,
        @Omitted @Nullable List<ProbeFinding> warnings) {

    /** @param reason a stable name, such as {@code loops-stuck} */
    public record ProbeFinding(String reason, String text) {}
}
