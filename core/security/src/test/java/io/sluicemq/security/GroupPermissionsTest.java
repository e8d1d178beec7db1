package io.sluicemq.security;

import static io.sluicemq.api.auth.Permission.READ;
import static io.sluicemq.api.auth.Permission.WRITE;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.auth.UserAccess;
import io.sluicemq.api.auth.UserPrincipal;
import io.sluicemq.api.auth.VirtualHostPermissions;
import io.sluicemq.api.users.AdminRole;
import io.sluicemq.api.users.UserLimit;
import io.sluicemq.api.users.UserLimits;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class GroupPermissionsTest {

    private static PermissionGrant grant(String... patterns) {
        return PermissionGrant.of(List.of(), List.of(patterns), List.of(patterns));
    }

    private static UserAccess access(PermissionGrant grant) {
        return new UserAccess(Map.of("/", grant), null);
    }

    private static VirtualHostPermissions of(UserAccess access, String user, String clientId) {
        return UserPrincipal.named(user, access).permissionsIn("/", clientId);
    }

    @Test
    void shouldInsertTheUserAndTheClientId() {
        var granted = of(access(grant("u.{user}.#", "c-{client-id}", "regex:^r/{username}/{client_id}$")), "ann", "d7");

        assertThat(List.of("u.ann", "u.ann.x", "c-d7", "r/ann/d7")).allMatch(name -> granted.allows(WRITE, name));
        assertThat(List.of("u.bob", "u.{user}", "c-d8", "r/ann/d77")).noneMatch(name -> granted.allows(WRITE, name));
        assertThat(granted.allowsKey(READ, "amq.topic", "u.ann.#")).isTrue();
        assertThat(granted.allowsKey(READ, "amq.topic", "u.*.x")).isFalse();
    }

    @ParameterizedTest
    @ValueSource(strings = {"#", "*", ">", "", "a.#", "a.b", "regex:", "{user}", "{client-id}"})
    void shouldGrantNothingOfOthersToAHostileClientId(String id) {
        var granted = of(access(grant("d.{client-id}.#", "{client-id}")), "ann", id);

        assertThat(List.of("d.a.b", "d.a.b.c", "d.ann", "d..x", "d.{client-id}", "other", "ann"))
                .noneMatch(name -> granted.allows(WRITE, name));
        assertThat(List.of("d.#", "d.*", "d.>", "d.a.#", "#")).noneMatch(key -> granted.allowsAllMatching(READ, key));
    }

    @ParameterizedTest
    @ValueSource(strings = {"#", "*", ".*", ".", "a|", "\\E.\\Q", "["})
    void shouldInsertAValueIntoARegularExpressionLiterally(String id) {
        var granted = of(access(grant("x").withTopic("x", grant("regex:^d\\.{client_id}\\."))), "ann", id);

        assertThat(List.of("d.a.b", "d.#.b", "d.*.b")).noneMatch(key -> granted.allowsKey(READ, "x", key));
    }

    @Test
    void shouldRestrictOnlyTheGrantThatHasTheTopicPermission() {
        UserAccess restricted = access(grant("x", "y").withTopic("x", grant("a.#")));
        var alone = of(restricted, "ann", "");

        assertThat(alone.allowsKey(WRITE, "x", "a.b")).isTrue();
        assertThat(alone.allowsKey(READ, "x", "a.*")).isTrue();
        assertThat(alone.allowsKey(WRITE, "y", "b")).isTrue();
        assertThat(alone.allowsKey(WRITE, "x", "b")).isFalse();
        assertThat(alone.allowsKey(READ, "x", "*.b")).isFalse();
        assertThat(alone.allowsKey(WRITE, "x", null)).isFalse();
        assertThat(of(restricted.union(access(grant("x"))), "ann", "").allowsKey(WRITE, "x", "b")).isTrue();
        assertThat(of(restricted.union(access(grant("z"))), "ann", "").allowsKey(WRITE, "x", "b")).isFalse();
    }

    @Test
    void shouldCombineTheRolesAndLimitsOfGroups() {
        var groups = UserAccountsSnapshot.of(List.of(), null).withGroups(Map.of(
                "low", UserAccess.NONE.withRole(Optional.of(AdminRole.MONITOR))
                        .withLimits(new UserLimits(Map.of(UserLimit.CONNECTIONS, 1L, UserLimit.QUEUES, 9L))),
                "high", access(grant("a")).withRole(Optional.of(AdminRole.OPERATOR))
                        .withLimits(new UserLimits(Map.of(UserLimit.CONNECTIONS, 5L)))));

        UserAccess all = groups.resolve(UserAccess.NONE.withLimits(new UserLimits(Map.of(UserLimit.QUEUES, 2L))),
                List.of("high", "unknown", "low"));

        assertThat(all.role()).contains(AdminRole.OPERATOR);
        assertThat(all.limits().limits()).isEqualTo(Map.of(UserLimit.CONNECTIONS, 5L, UserLimit.QUEUES, 2L));
        assertThat(all.permissionsIn("/")).isNotNull();
        assertThat(all.permissionsIn("other")).isNull();
    }
}
