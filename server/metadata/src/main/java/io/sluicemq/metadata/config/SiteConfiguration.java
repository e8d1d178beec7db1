package io.sluicemq.metadata.config;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sluicemq.base.CryptoFunctions;
import io.sluicemq.base.option.ConfigEntry;
import io.sluicemq.base.option.ConfigValues;
import io.sluicemq.base.option.Option;
import io.sluicemq.metadata.config.format.ConfigTree;
import io.sluicemq.metadata.config.listener.HttpConfigKeys;
import io.sluicemq.metadata.config.listener.ListenerConfigKeys;
import io.sluicemq.metadata.config.user.IdentityProviderConfig;
import io.sluicemq.metadata.config.user.UserConfigKeys;
import java.io.IOException;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/**
 * The part of a configuration that a promoted standby needs from its own file, as digests without secrets. A new
 * top-level key is compared unless this class exempts it.
 *
 * @param digests by item, such as {@code address-settings} or {@code users[ann]}
 */
public record SiteConfiguration(Map<String, String> digests) {

    /** The name under which a snapshot has that of its source. */
    public static final String DOCUMENT = "configuration";

    /** These describe a site's machines and addresses. */
    private static final List<ConfigEntry> LOCAL = List.of(ServerConfigKeys.DATA, StorageConfigKeys.STORAGE,
            ListenerConfigKeys.LISTENERS, HttpConfigKeys.HTTP, UserConfigKeys.USERS_FILE, ServerConfigKeys.IO_THREADS,
            ServerConfigKeys.MAX_READ_DELAY, ServerConfigKeys.WEBSOCKET_ORIGINS, ClusterConfigKeys.CLUSTER,
            StandbyConfig.STANDBY);

    /** The keys of a user or a link that may differ between sites. */
    private static final Pattern LOCAL_KEYS = Pattern.compile("password.*|urls|user|tls");

    /** @param shared a cluster's {@code SharedConfiguration}, whose keys replace those of the file, or an empty object */
    public static SiteConfiguration of(ConfigValues file, JsonNode shared) {
        ConfigValues replicated = ConfigTree.fromJson(shared, new ConfigValues(ServerConfigKeys.ROOT, file.location()));
        Map<String, String> items = new TreeMap<>();
        for (ConfigEntry entry : ServerConfigKeys.ROOT.entries()) {
            if (!LOCAL.contains(entry)) {
                addItems(replicated.has(entry) ? replicated : file, entry, items);
            }
        }
        items.replaceAll((_, text) -> HexFormat.of().formatHex(CryptoFunctions.sha256(text.getBytes(UTF_8)), 0, 8));
        return new SiteConfiguration(items);
    }

    private static void addItems(ConfigValues root, ConfigEntry entry, Map<String, String> items) {
        String key = entry.key();
        JsonNode value = ConfigTree.toJson(root, List.of(entry)).path(key);
        if (entry.equals(ServerConfigKeys.VIRTUAL_HOSTS)) {
            root.get(ServerConfigKeys.VIRTUAL_HOSTS).forEach(name -> items.put(key + "[" + name + "]", ""));
        } else if (List.of(UserConfigKeys.USERS, LinkConfigKeys.BRIDGES, LinkConfigKeys.FEDERATIONS).contains(entry)) {
            value.forEach(each -> items.put(key + "[" + each.path("name").asString() + "]", each.propertyStream()
                    .filter(field -> !LOCAL_KEYS.matcher(field.getKey()).matches()).toList().toString()));
        } else if (List.of(IdentityProviderConfig.OAUTH2, IdentityProviderConfig.LDAP).contains(entry)) {
            items.put(key, String.valueOf(root.has(entry)));
        } else if (entry.equals(LimitConfigKeys.LIMITS) || entry.equals(ShardsConfig.SHARDS)) {
            String only =
                    (entry.equals(ShardsConfig.SHARDS) ? ShardsConfig.NAME : LimitConfigKeys.MAX_MESSAGE_SIZE).key();
            items.put(key + "." + only, value.path(only).toString());
        } else if (entry instanceof Option<?> option) {
            items.put(key, root.find(option).toString());
        } else {
            items.put(key, value.isEmpty() ? "" : value.toString());
        }
    }

    /** Returns the items that a standby lacks or has with another value. It may have more virtual hosts, users and links. */
    public List<String> differencesOf(SiteConfiguration standby) {
        return digests.entrySet().stream().filter(each -> !each.getValue().equals(standby.digests.get(each.getKey())))
                .map(Map.Entry::getKey).toList();
    }

    public byte[] encode() {
        return JsonMapper.shared().writeValueAsBytes(digests);
    }

    public static SiteConfiguration decode(byte[] content) throws IOException {
        Map<String, String> digests = new TreeMap<>();
        try {
            JsonMapper.shared().readTree(content).forEachEntry((key, value) -> digests.put(key, value.asString()));
        } catch (JacksonException e) {
            throw new IOException("the source has sent an invalid configuration: " + e.getOriginalMessage(), e);
        }
        return new SiteConfiguration(digests);
    }
}
