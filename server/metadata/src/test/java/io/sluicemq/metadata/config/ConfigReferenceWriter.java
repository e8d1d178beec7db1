package io.sluicemq.metadata.config;

import io.sluicemq.base.option.ConfigEntry;
import io.sluicemq.base.option.ConfigSection;
import io.sluicemq.base.option.ConfigSectionList;
import io.sluicemq.base.option.ConfigSectionMap;
import io.sluicemq.base.option.InvalidOptionValueException;
import io.sluicemq.base.option.Option;

/** Generates the Markdown option reference: one table per section, top level first. */
final class ConfigReferenceWriter {

    private final StringBuilder text = new StringBuilder();

    private ConfigReferenceWriter() {}

    static String of(ConfigSection root) {
        ConfigReferenceWriter reference = new ConfigReferenceWriter();
        reference.section("Top-level keys", "", root);
        return reference.text.toString();
    }

    private void section(String title, String prefix, ConfigSection section) {
        text.append("\n### ").append(title).append("\n\n");
        text.append("| Key | Value | Default | Description |\n| --- | --- | --- | --- |\n");
        for (ConfigEntry entry : section.entries()) {
            switch (entry) {
                case Option<?> option -> row(option.key(), option.expected(), defaultOf(option), option.doc());
                case ConfigSection inner -> row(inner.key(), "the keys of " + quoted(inner.key()), "", inner.doc());
                case ConfigSectionMap named -> row(named.key(), "a section for each name", "", named.doc());
                case ConfigSectionList list -> row(list.key(), "a list of sections", "", list.doc());
            }
        }
        for (ConfigEntry entry : section.entries()) {
            String path = prefix + entry.key();
            switch (entry) {
                case Option<?> option -> {}
                case ConfigSection inner -> section(quoted(path), path + ".", inner);
                case ConfigSectionMap named -> {
                    String itemPath = path + "." + named.item().key();
                    section(quoted(itemPath), itemPath + ".", named.item());
                }
                case ConfigSectionList list -> section(quoted(path + "[]"), path + "[].", list.item());
            }
        }
    }

    private void row(String key, String value, String defaultValue, String doc) {
        text.append("| ")
                .append(String.join(" | ", quoted(key), value, defaultValue, doc))
                .append(" |\n");
    }

    private static String defaultOf(Option<?> option) {
        if (option.isRequired()) {
            return "required";
        }
        String text = option.defaultText();
        if (text == null) {
            return "none";
        }
        try {
            option.parse(text);
            return quoted(text);
        } catch (InvalidOptionValueException e) {
            return text; // describes a machine-dependent default
        }
    }

    private static String quoted(String word) {
        return "`" + word + "`";
    }
}
