package io.sluicemq.broker.feature.fair;

import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.queue.checkpoint.KeyOutline;
import io.sluicemq.broker.queue.index.ReadyMessages;
import io.sluicemq.broker.queue.pending.DispatchOrder.Place;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;

/** Divides the keys into small and large ones for a checkpoint, and lists the messages of the small ones. */
@LoopOwned
final class KeyCensus {
    private static final int SMALL_KEY_MESSAGES = 32;

    private final int fieldHash;
    private final List<Place> listed = new ArrayList<>();
    private final List<Integer> largeKeys = new ArrayList<>();

    /** The table must have at most {@link KeyOutline#MAX_KEYS} keys. */
    KeyCensus(LaneTable table, UnsettledKeys unsettled, ReadyMessages ready) {
        fieldHash = table.options().field().hashCode();
        Map<FairKey, List<Place>> notReady = new IdentityHashMap<>();
        if (unsettled.size() <= KeyOutline.MAX_KEYS) { // otherwise their keys count as large
            unsettled.forEach((entry, key) -> notReady.computeIfAbsent(key, _ -> new ArrayList<>())
                    .add(new Place(ready.level(entry), entry.sequence())));
        }
        for (FairKey key : table.allKeys().stream().sorted(Comparator.comparingLong(KeyCensus::sizeOf)).toList()) {
            List<Place> places = new ArrayList<>();
            // A message that has left out of turn could stand in for one that is not in memory.
            if (sizeOf(key) <= Math.min(SMALL_KEY_MESSAGES, KeyOutline.MAX_LISTED - listed.size())
                    && table.marked() == 0) {
                places.addAll(notReady.getOrDefault(key, List.of()));
                key.lanes().forEach(lane -> lane.peek(SMALL_KEY_MESSAGES,
                        sequence -> places.add(new Place(lane.level(), sequence))));
            }
            if (places.size() == sizeOf(key)) {
                listed.addAll(places);
            } else {
                largeKeys.add(key.name().hashCode());
            }
        }
        largeKeys.sort(null);
    }

    private static long sizeOf(FairKey key) {
        return key.messages() - key.scheduled();
    }

    /** @param end the first message of the level that may have no lane */
    KeyOutline outline(int level, long end) {
        return new KeyOutline(fieldHash, 0, end, listed.stream()
                .filter(each -> each.level() == level && each.sequence() < end).map(Place::sequence).sorted().toList(),
                largeKeys);
    }
}
