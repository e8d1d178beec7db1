package io.sluicemq.adminapi.administration;

import io.sluicemq.api.admin.CompactionView;
import org.jspecify.annotations.Nullable;

/** See {@link CompactionView}. */
public record CompactionInfo(String state, long initialBytes, long currentBytes, long liveBytes,
        @Nullable String error) {

    public static CompactionInfo of(CompactionView view) {
        return new CompactionInfo(
                view.state(), view.initialBytes(), view.currentBytes(), view.liveBytes(), view.error());
    }
}
