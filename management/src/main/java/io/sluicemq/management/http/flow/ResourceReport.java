package io.sluicemq.management.http.flow;

import io.sluicemq.base.resource.Holder;
import io.sluicemq.base.resource.Resource;
import io.sluicemq.base.resource.ResourceUsage;
import io.sluicemq.base.resource.ResourceUsage.HolderUsage;
import io.sluicemq.management.http.route.ApiRequest;
import io.sluicemq.management.http.route.CommonJsonFields;
import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The shared resources in the response of {@code /api/why}. Shared by the HTTP API and the CLI. */
public record ResourceReport(List<Entry> resources) {

    private static final int MAX_HOLDERS = 8;

    /**
     * @param resource see {@link Resource#label}
     * @param summary a sentence with the usage and, if a holder is at its limit, the effect
     * @param holders those at their limit, and then the largest
     */
    public record Entry(
            String resource, String unit, long capacity, long used, String summary, List<HolderEntry> holders) {}

    /**
     * @param nearLimit whether it is a queue or application that has used half of its share of the disk
     * @param description names the holder with its usage and limit
     */
    public record HolderEntry(
            String kind, String name, @Nullable String virtualHost, @Nullable String user, @Nullable String application,
            long used, long limit,
            boolean limited, boolean nearLimit, String description) {}

    /**
     * Reports the holders that the caller may see.
     *
     * @param subject restricts the holders to those whose name or parents contain it; may be null
     * @param all whether to include the resources of which no such holder is at or near its limit
     */
    static ResourceReport of(List<ResourceUsage> usage, ApiRequest call, @Nullable String subject, boolean all) {
        return new ResourceReport(usage.stream()
                .map(each -> entry(each, each.holders().stream()
                        .filter(held -> isVisible(held.holder(), call))
                        .filter(held -> subject == null || matches(held.holder(), subject))
                        .sorted(Comparator.comparing(held -> !held.limited()))
                        .limit(MAX_HOLDERS)
                        .toList()))
                .filter(each -> all || each.holders.stream().anyMatch(held -> held.limited || held.nearLimit))
                .toList());
    }

    private static boolean isVisible(Holder holder, ApiRequest call) {
        return holder.nameOf(Holder.Kind.VIRTUAL_HOST) instanceof String host
                ? call.canAccess(host)
                : call.seesWholeBroker();
    }

    private static boolean matches(@Nullable Holder holder, String subject) {
        return holder != null && (holder.name().contains(subject) || matches(holder.parent(), subject));
    }

    private static Entry entry(ResourceUsage usage, List<HolderUsage> holders) {
        Resource resource = usage.resource();
        Resource.Unit unit = resource.unit();
        String name = resource.description();
        String summary = Character.toUpperCase(name.charAt(0)) + name.substring(1) + ": " + unit.format(usage.used())
                + " of " + unit.format(usage.capacity()) + " in use."
                + (holders.stream().anyMatch(HolderUsage::limited)
                        ? " For a holder at its limit, " + resource.effect() + "."
                        : holders.stream().anyMatch(each -> isNearLimit(each, usage))
                                ? " A queue that reaches its limit blocks the producers of its topics."
                                : "");
        return new Entry(resource.label(), CommonJsonFields.lowerCase(unit), usage.capacity(), usage.used(), summary,
                holders.stream().map(each -> entry(each, unit, isNearLimit(each, usage))).toList());
    }

    private static boolean isNearLimit(HolderUsage holder, ResourceUsage usage) {
        Holder.Kind kind = holder.holder().kind();
        return usage.resource() == Resource.DISK && (kind == Holder.Kind.ADDRESS || kind == Holder.Kind.APPLICATION)
                && !holder.limited() && holder.used() > 0 && holder.used() >= holder.limit() / 2;
    }

    private static HolderEntry entry(HolderUsage usage, Resource.Unit unit, boolean nearLimit) {
        Holder holder = usage.holder();
        return new HolderEntry(holder.kind().label(), holder.name(), holder.nameOf(Holder.Kind.VIRTUAL_HOST),
                holder.nameOf(Holder.Kind.USER), holder.nameOf(Holder.Kind.APPLICATION), usage.used(), usage.limit(),
                usage.limited(), nearLimit,
                holder + " holds " + unit.format(usage.used())
                        + (usage.limited() ? " and is at its limit" : " of at most " + unit.format(usage.limit())));
    }
}
