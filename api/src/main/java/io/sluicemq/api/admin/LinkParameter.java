package io.sluicemq.api.admin;

import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A RabbitMQ shovel, as it was written.
 *
 * @param component one of {@link #COMPONENTS}
 * @param value the settings by key; its URIs can contain passwords
 */
public record LinkParameter(String virtualHost, String component, String name, Map<String, @Nullable Object> value) {

    public static final String SHOVEL = "shovel";
    public static final List<String> COMPONENTS = List.of(SHOVEL);

    /** Whether one of the two parameters replaces the other. */
    public boolean hasNameOf(LinkParameter other) {
        return virtualHost.equals(other.virtualHost) && component.equals(other.component) && name.equals(other.name);
    }

    @Override
    public String toString() {
        return "parameter '" + name + "' of the component '" + component + "' in vhost '" + virtualHost + "'";
    }
}
