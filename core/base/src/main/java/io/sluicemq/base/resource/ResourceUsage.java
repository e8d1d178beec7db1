package io.sluicemq.base.resource;

import java.util.List;

/**
 * The state of one resource, in its {@linkplain Resource#unit unit}.
 *
 * @param denials the requests that have been refused or delayed so far
 * @param holders every virtual host and the largest other holders, largest first
 */
public record ResourceUsage(Resource resource, long capacity, long used, long denials, List<HolderUsage> holders) {

    public ResourceUsage {
        holders = List.copyOf(holders);
    }

    /** Returns a copy in which the holders of at least {@code amount} are also reported as limited. */
    public ResourceUsage withLimitedFrom(long amount) {
        return new ResourceUsage(resource, capacity, used, denials, holders.stream()
                .map(each -> new HolderUsage(each.holder, each.used, each.limit, each.limited || each.used >= amount))
                .toList());
    }

    /**
     * @param used includes the holders below this one
     * @param limit the usage that the holder can reach, given what the others use now
     * @param limited whether the holder cannot grow now
     */
    public record HolderUsage(Holder holder, long used, long limit, boolean limited) {}
}
