package io.sluicemq.api.operate;

import java.util.List;
import java.util.Map;

/**
 * The addresses that block a producer or use at least 95 % of a limit.
 *
 * @param addresses within each virtual host, those with blocked producers come first
 * @param leftOut the number of further addresses, by virtual host
 */
public record Pressure(List<AddressView> addresses, Map<String, Integer> leftOut) {

    public Pressure {
        addresses = List.copyOf(addresses);
        leftOut = Map.copyOf(leftOut);
    }
}
