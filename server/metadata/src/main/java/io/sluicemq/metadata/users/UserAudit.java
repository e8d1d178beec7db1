package io.sluicemq.metadata.users;

import io.sluicemq.api.users.AccountKind;
import io.sluicemq.api.users.AdminRole;
import io.sluicemq.base.AuditLogger;
import io.sluicemq.base.LogEvent;
import io.sluicemq.metadata.config.user.ConfiguredAccounts;
import io.sluicemq.metadata.config.user.UserConfig;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Writes the differences between two versions of the users and groups to the audit log. */
public final class UserAudit {

    private UserAudit() {}

    public static void logConfigured(ConfiguredAccounts earlier, ConfiguredAccounts now, String actor) {
        for (AccountKind kind : AccountKind.values()) {
            if (!now.of(kind).equals(earlier.of(kind))) {
                AuditLogger.logChange(LogEvent.USERS_CHANGED, actor, "configured " + kind.label() + "s changed to: "
                        + String.join(", ", now.of(kind).stream().map(UserConfig::name).toList()));
            }
        }
    }

    public static void logStored(@Nullable UsersFileContents earlier, @Nullable UsersFileContents now, String actor) {
        for (AccountKind kind : AccountKind.values()) {
            Map<String, StoredUser> before = earlier == null ? new HashMap<>() : earlier.byName(kind);
            for (StoredUser account : now == null ? List.<StoredUser>of() : now.of(kind)) {
                StoredUser old = before.remove(account.name());
                if (!account.equals(old)) {
                    String event = old == null
                            ? " added"
                            : Objects.equals(old.password(), account.password())
                                    ? " changed"
                                    : " changed, with a new password";
                    AuditLogger.logChange(LogEvent.USERS_CHANGED, actor,
                            kind.describe(account.name()) + event + describe(kind, account));
                }
            }
            before.keySet().forEach(
                    name -> AuditLogger.logChange(LogEvent.USERS_CHANGED, actor, kind.describe(name) + " removed"));
        }
    }

    private static String describe(AccountKind kind, StoredUser user) {
        StringBuilder text = new StringBuilder(", role ").append(user.role().map(AdminRole::label).orElse("none"))
                .append(user.loopbackOnly() ? ", from loopback only" : "")
                .append(user.link() ? ", may run links" : "")
                .append(user.groups().isEmpty() ? "" : ", groups " + user.groups())
                .append(kind == AccountKind.USER && user.password() == null ? ", without a password" : "");
        user.limits().limits()
                .forEach((limit, max) -> text.append(", ").append(limit.key()).append(' ').append(max));
        StoredUser.patterns(user.permissions()).forEach((host, patterns) -> text.append(", in vhost '").append(host)
                .append("' configure ").append(patterns.configure()).append(" write ").append(patterns.write())
                .append(" read ").append(patterns.read())
                .append(patterns.topics().entrySet().stream().map(topic -> " topics of '" + topic.getKey() + "' write "
                        + topic.getValue().write() + " read " + topic.getValue().read())
                        .collect(Collectors.joining())));
        return text.toString();
    }
}
