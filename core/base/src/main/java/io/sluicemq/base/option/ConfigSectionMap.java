package io.sluicemq.base.option;

/**
 * A map from user-chosen names to configuration sections of one type.
 *
 * @param item the schema of each section; its key is a documentation placeholder such as {@code NAME}
 */
public record ConfigSectionMap(String key, String doc, OptionType<String> name, ConfigSection item)
        implements ConfigEntry {}
