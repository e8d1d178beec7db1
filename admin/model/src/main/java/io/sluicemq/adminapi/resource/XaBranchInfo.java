package io.sluicemq.adminapi.resource;

import io.sluicemq.adminapi.Omitted;
import io.sluicemq.adminapi.ShardRow;
import io.sluicemq.api.admin.XaBranchView;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** See {@link XaBranchView}. */
public record XaBranchInfo(
        String vhost, String xid, String user, String state, long ageMillis, long sends, long acknowledgements,
        List<String> queues, @Omitted @Nullable String shard) implements ShardRow {

    public static XaBranchInfo of(XaBranchView view) {
        return new XaBranchInfo(view.virtualHost(), view.xid().toString(), view.user(), view.state(),
                view.ageMillis(), view.sends(), view.acknowledgements(), view.queues(), null);
    }
}
