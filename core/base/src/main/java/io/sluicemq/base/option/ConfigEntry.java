package io.sluicemq.base.option;

/** An element of a {@link ConfigSection}: an option or nested sections. */
public sealed interface ConfigEntry permits Option, ConfigSection, ConfigSectionMap, ConfigSectionList {

    /** Returns the configuration key, in lower case with hyphens. */
    String key();

    /** Returns the description for the reference documentation. */
    String doc();
}
