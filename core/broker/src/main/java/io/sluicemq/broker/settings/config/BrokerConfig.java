package io.sluicemq.broker.settings.config;

import io.sluicemq.api.auth.ExternalLogin;
import io.sluicemq.api.auth.UserPrincipal;
import io.sluicemq.api.message.MessageFilter;
import io.sluicemq.api.message.MessageFormat;
import io.sluicemq.base.ImmutableCopy;
import io.sluicemq.broker.settings.AddressLimits;
import io.sluicemq.broker.settings.AddressSettings;
import java.security.SecureRandom;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The engine's start-up configuration.
 *
 * @param virtualHosts the virtual host names
 * @param memoryBudgetBytes message memory above which producers are blocked
 * @param maxTransactionBytes the total size of the messages that one transaction may publish
 * @param transactionTimeoutMillis how long a transaction that contains work may be idle; 0 for no limit
 * @param names generates unguessable queue and reply address names; called on any loop
 * @param formats the message formats that the journal may contain
 * @param addressSettings the initial address settings
 * @param virtualHostLimits size limits by virtual host name; absent hosts are unlimited
 * @param filters parses selectors on any loop (see {@link io.sluicemq.broker.settings.options.QueueOptions#parse}); null if
 *     selectors are unsupported
 * @param users finds a user by {@link UserPrincipal#id} without a login, or returns null; called on any loop
 */
public record BrokerConfig(
        List<String> virtualHosts,
        long memoryBudgetBytes,
        long maxTransactionBytes,
        long transactionTimeoutMillis,
        Supplier<String> names,
        List<MessageFormat> formats,
        AddressSettings addressSettings,
        Map<String, AddressLimits> virtualHostLimits,
        @Nullable Function<String, @Nullable MessageFilter> filters,
        BiFunction<String, ExternalLogin.@Nullable Claims, @Nullable UserPrincipal> users) {

    public BrokerConfig {
        virtualHosts = List.copyOf(virtualHosts);
        formats = List.copyOf(formats);
        virtualHostLimits = ImmutableCopy.ofMap(virtualHostLimits);
    }

    /** Creates a configuration without formats, limits or selectors. */
    public BrokerConfig(List<String> virtualHosts, long memoryBudgetBytes, Supplier<String> names) {
        this(virtualHosts, memoryBudgetBytes, Long.MAX_VALUE, 0, names,
                List.of(), AddressSettings.NONE, Map.of(), null, (_, _) -> null);
    }

    public BrokerConfig withMaxTransactionBytes(long bytes) {
        return new BrokerConfig(virtualHosts, memoryBudgetBytes, bytes, transactionTimeoutMillis,
                names, formats, addressSettings,
                virtualHostLimits, filters, users);
    }

    public BrokerConfig withTransactionTimeoutMillis(long millis) {
        return new BrokerConfig(virtualHosts, memoryBudgetBytes, maxTransactionBytes, millis, names, formats,
                addressSettings, virtualHostLimits, filters, users);
    }

    public BrokerConfig withFormats(List<MessageFormat> all) {
        return new BrokerConfig(virtualHosts, memoryBudgetBytes, maxTransactionBytes, transactionTimeoutMillis,
                names, all, addressSettings, virtualHostLimits, filters, users);
    }

    public BrokerConfig withAddressSettings(AddressSettings settings) {
        return new BrokerConfig(virtualHosts, memoryBudgetBytes, maxTransactionBytes, transactionTimeoutMillis,
                names, formats, settings, virtualHostLimits, filters, users);
    }

    public BrokerConfig withVirtualHostLimits(Map<String, AddressLimits> limits) {
        return new BrokerConfig(virtualHosts, memoryBudgetBytes, maxTransactionBytes, transactionTimeoutMillis,
                names, formats, addressSettings, limits, filters, users);
    }

    public BrokerConfig withFilters(Function<String, @Nullable MessageFilter> parser) {
        return new BrokerConfig(virtualHosts, memoryBudgetBytes, maxTransactionBytes, transactionTimeoutMillis,
                names, formats, addressSettings, virtualHostLimits, parser, users);
    }

    public BrokerConfig withUsers(
            BiFunction<String, ExternalLogin.@Nullable Claims, @Nullable UserPrincipal> directory) {
        return new BrokerConfig(virtualHosts, memoryBudgetBytes, maxTransactionBytes, transactionTimeoutMillis,
                names, formats, addressSettings, virtualHostLimits, filters, directory);
    }

    /** Returns the named format, or null. */
    public @Nullable MessageFormat format(String name) {
        for (MessageFormat format : formats) {
            if (format.name().equals(name)) {
                return format;
            }
        }
        return null;
    }

    /** Creates a configuration that generates names from 128 random bits. */
    public BrokerConfig(List<String> virtualHosts, long memoryBudgetBytes) {
        this(virtualHosts, memoryBudgetBytes, randomNames());
    }

    private static Supplier<String> randomNames() {
        SecureRandom random = new SecureRandom();
        Base64.Encoder encoder = Base64.getUrlEncoder().withoutPadding();
        return () -> {
            byte[] bytes = new byte[16];
            random.nextBytes(bytes);
            return encoder.encodeToString(bytes);
        };
    }
}
