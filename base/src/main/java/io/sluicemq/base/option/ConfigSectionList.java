package io.sluicemq.base.option;

/** A list of configuration sections of one type, in which the {@code identity} option must be unique. */
public record ConfigSectionList(String key, String doc, Option<String> identity, ConfigSection item)
        implements ConfigEntry {

    public ConfigSectionList {
        if (!item.entries().contains(identity)) {
            throw new IllegalArgumentException("items of config list " + key + " have no " + identity.key());
        }
    }
}
