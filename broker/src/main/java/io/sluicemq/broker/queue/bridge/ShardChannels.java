package io.sluicemq.broker.queue.bridge;

import io.sluicemq.base.LoopOwned;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** One loop's view of a virtual host's data connections, and the queues there that need them. */
@LoopOwned
public final class ShardChannels {

    final Set<HomeQueue> queues = new LinkedHashSet<>(0);

    private final Map<String, ShardChannel> channels = new HashMap<>(0);

    @Nullable
    ShardChannel find(String shard) {
        return channels.get(shard);
    }

    /** Replaces an earlier connection to the same shard. */
    public void onOpened(ShardChannel channel) {
        if (find(channel.shard()) instanceof ShardChannel other) {
            if (other.generation() > channel.generation()) {
                return;
            }
            onClosed(other);
        }
        channels.put(channel.shard(), channel);
        List.copyOf(queues).forEach(queue -> queue.onOpened(channel));
    }

    public void onClosed(ShardChannel channel) {
        if (channels.remove(channel.shard(), channel)) {
            List.copyOf(queues).forEach(queue -> queue.onClosed(channel));
        }
    }

    /** Returns whether the connection is the current one. What arrives on any other must be ignored. */
    public boolean isOpen(ShardChannel channel) {
        return channel.equals(find(channel.shard()));
    }
}
