package io.sluicemq.shard.catalog;

import tools.jackson.core.JacksonException;
import tools.jackson.databind.DeserializationFeature;
import tools.jackson.databind.PropertyNamingStrategies;
import tools.jackson.databind.json.JsonMapper;

/** The encoding of the stored state and of the requests between shards. */
public final class CatalogJson {

    private static final JsonMapper JSON = JsonMapper.builder()
            .propertyNamingStrategy(PropertyNamingStrategies.KEBAB_CASE)
            .enable(DeserializationFeature.FAIL_ON_MISSING_CREATOR_PROPERTIES)
            .build();

    private CatalogJson() {}

    public static byte[] encode(Record value) {
        return JSON.writeValueAsBytes(value);
    }

    /** @throws IllegalArgumentException if the content is corrupt */
    public static <T extends Record> T decode(byte[] content, Class<T> type) {
        try {
            if (JSON.readValue(content, type) instanceof T value) {
                return value;
            }
            throw new IllegalArgumentException("corrupt content: expected an object, found null");
        } catch (JacksonException e) {
            throw new IllegalArgumentException("corrupt content: " + e.getOriginalMessage(), e);
        }
    }
}
