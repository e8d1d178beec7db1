package io.sluicemq.base.option;

/**
 * A list of configuration sections of one type.
 *
 * @param identity the option by which overrides select an element
 * @param unique whether two elements must differ in that option
 */
public record ConfigSectionList(String key, String doc, Option<String> identity, ConfigSection item, boolean unique)
        implements ConfigEntry {

    public ConfigSectionList(String key, String doc, Option<String> identity, ConfigSection item) {
        this(key, doc, identity, item, true);
    }

    public ConfigSectionList {
        if (!item.entries().contains(identity)) {
            throw new IllegalArgumentException("items of config list " + key + " have no " + identity.key());
        }
    }
}
