package io.sluicemq.api.admin;

import io.sluicemq.base.ImmutableCopy;
import java.util.List;
import java.util.Map;

/**
 * The addresses that block a producer or use at least 95 % of a limit.
 *
 * @param addresses within each virtual host, those with blocked producers come first
 * @param omitted the number of further addresses, by virtual host
 */
public record BackpressureView(List<AddressView> addresses, Map<String, Integer> omitted) {

    public BackpressureView {
        addresses = List.copyOf(addresses);
        omitted = ImmutableCopy.ofMap(omitted);
    }
}
