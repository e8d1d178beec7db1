package io.sluicemq.metadata.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sluicemq.api.admin.PolicyDefinition;
import io.sluicemq.broker.settings.AddressPolicy;
import io.sluicemq.broker.settings.compatibility.CompatibilityEntry;
import io.sluicemq.broker.settings.compatibility.CompatibilityEntry.Kind;
import io.sluicemq.broker.settings.compatibility.CompatibilityEntry.Precedence;
import io.sluicemq.broker.settings.compatibility.CompatibilityTable;
import io.sluicemq.metadata.config.declaration.PolicyMapper;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class PolicyMapperTest {

    private static PolicyDefinition policy(boolean operator, String key, Object value) {
        return new PolicyDefinition("/", "p", operator, "^(?!amq\\.).*", "all", 0, Map.of(key, value));
    }

    @Test
    void shouldAcceptExactlyTheKeysAndValuesOfTheTable() {
        for (CompatibilityEntry entry : CompatibilityTable.ENTRIES) {
            for (boolean operator : entry.kind() == Kind.POLICY_KEY ? List.of(false, true) : List.<Boolean>of()) {
                String key = entry.name();
                PolicyDefinition policy = policy(operator, key, entry.samples().getFirst());
                if (CompatibilityTable.named(Kind.ofPolicy(operator), key).stream()
                        .allMatch(CompatibilityEntry::isRefused)) {
                    assertThatThrownBy(() -> PolicyMapper.map(policy)).hasMessageContaining("'" + key + "'");
                } else if (!entry.isRefused()) {
                    assertThat(PolicyMapper.map(policy).arguments().containsKey(CompatibilityTable.argumentOf(key)))
                            .as(entry.id()).isEqualTo(entry.precedence() != Precedence.NONE);
                    if (!entry.values().equals("any")) {
                        assertThatThrownBy(() -> PolicyMapper.map(policy(operator, key, 1.5)))
                                .hasMessageContaining("invalid " + key);
                    }
                }
            }
        }
    }

    @Test
    void shouldAlsoValidateKeysAndValuesWithoutEffect() {
        for (PolicyDefinition policy : List.of(policy(true, "queue-mode", "lazy"), policy(false, "queue-version", "x"),
                policy(false, "delayed-retry-min", false))) {
            assertThatThrownBy(() -> PolicyMapper.map(policy)).isInstanceOf(IllegalArgumentException.class);
        }
    }

    @Test
    void shouldMatchAPatternWithLookahead() {
        AddressPolicy policy = PolicyMapper.map(policy(false, "expires", 1));

        assertThat(List.of("amq.gen-1", "orders")).filteredOn(policy.pattern()).containsExactly("orders");
    }
}
