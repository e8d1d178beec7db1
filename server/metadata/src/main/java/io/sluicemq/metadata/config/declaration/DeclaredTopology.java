package io.sluicemq.metadata.config.declaration;

import io.sluicemq.adminapi.ApiException;
import io.sluicemq.api.admin.PolicyDefinition;
import io.sluicemq.api.admin.TopologyDeclarations;
import io.sluicemq.base.option.ConfigLocation;
import io.sluicemq.base.option.ConfigProblem;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/**
 * One virtual host's entry in {@code declarations}.
 *
 * @param locations the source of each address, exchange, queue and binding
 */
public record DeclaredTopology(TopologyDeclarations resources, List<PolicyDefinition> policies,
        Map<Object, ConfigLocation> locations) {

    public ConfigProblem problem(TopologyDeclarations.Rejection rejection) {
        ConfigLocation location = Objects.requireNonNull(locations.get(rejection.spec()));
        return ConfigProblem.of(location, DeclarationConfigKeys.DECLARATIONS.key(),
                ApiException.describe(rejection.error()));
    }
}
