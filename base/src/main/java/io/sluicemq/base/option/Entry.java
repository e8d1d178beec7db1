package io.sluicemq.base.option;

/** An element of a {@link Section}: an option or nested sections. */
public sealed interface Entry permits Option, Section, NamedSections, SectionList {

    /** Returns the configuration key, in lower case with hyphens. */
    String key();

    /** Returns the description for the reference documentation. */
    String doc();
}
