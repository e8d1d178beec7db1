package io.sluicemq.broker.feature.history;

import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.settings.AddressSettings;
import io.sluicemq.broker.settings.HistorySettings;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The streams of one address pattern's history in one virtual host. */
record MessageHistory(HistorySettings settings, QueueProxy messages, QueueProxy events) {
    /** The histories of a virtual host whose streams exist, and the settings that they follow. */
    record Catalog(AddressSettings settings, List<MessageHistory> all) {
        public static final Catalog EMPTY = new Catalog(AddressSettings.NONE, List.of());

        @Nullable
        MessageHistory find(int key) {
            for (int i = 0; i < all.size(); i++) {
                if (all.get(i).settings.key() == key) {
                    return all.get(i);
                }
            }
            return null;
        }
    }
}
