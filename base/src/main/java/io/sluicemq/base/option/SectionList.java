package io.sluicemq.base.option;

/** A list of configuration sections of one type, in which the {@code identity} option must be unique. */
public record SectionList(String key, String doc, Option<String> identity, Section item) implements Entry {

    public SectionList {
        if (!item.entries().contains(identity)) {
            throw new IllegalArgumentException("the items of " + key + " have no " + identity.key());
        }
    }
}
