package io.sluicemq.server.config;

import io.sluicemq.base.option.Entry;
import io.sluicemq.base.option.NamedSections;
import io.sluicemq.base.option.Option;
import io.sluicemq.base.option.Place;
import io.sluicemq.base.option.Section;
import io.sluicemq.base.option.SectionList;
import io.sluicemq.base.option.Settings;
import java.util.List;
import java.util.Map;

/**
 * Writes the effective configuration as YAML, including defaults and the source of each explicit value. Apart from
 * masked secrets, the output loads as the same configuration.
 */
public final class EffectiveConfig {

    private static final int COMMENT_AT = 44;
    private static final Place DEFAULT = Place.of("default");

    private final StringBuilder text = new StringBuilder();

    private final Place options;

    private EffectiveConfig(Place options) {
        this.options = options;
    }

    /** @param options the source to label "command line" */
    public static String of(Settings root, Place options) {
        EffectiveConfig effective = new EffectiveConfig(options);
        effective.entries("", root);
        return effective.text.toString();
    }

    private void entries(String indent, Settings settings) {
        for (Entry entry : settings.section().entries()) {
            switch (entry) {
                case Option<?> option -> option(indent, option, settings);
                case Section inner -> section(indent, inner, settings);
                case NamedSections named when named == ListenersSection.LISTENERS -> listeners(settings);
                case NamedSections named -> named(indent, named, settings.sections(named), null);
                case SectionList list -> list(indent, list, settings.list(list));
            }
        }
    }

    private <T> void option(String indent, Option<T> option, Settings settings) {
        settings.find(option).ifPresent(value -> {
            String written = option.isSecret() ? "\"(secret)\"" : OptionText.of(option, value);
            boolean given = settings.has(option);
            // Comment out defaults that may be invalid when explicit, such as delete-persistent with notify.
            String mark = !given && decides(settings.section()) ? "#" : "";
            line(indent + mark + option.key() + ": " + written, given ? settings.place(option) : null);
        });
    }

    private void section(String indent, Section inner, Settings settings) {
        int before = text.length();
        line(indent + inner.key() + ":", null);
        int within = text.length();
        // The defaults of an opt-in section, such as TLS, apply only if the section is present.
        if (settings.has(inner) || !decides(inner) && (indent.isEmpty() || !choice(inner))) {
            entries(indent + "  ", settings.section(inner));
        }
        if (text.length() == within) {
            text.setLength(before);
        }
    }

    /** Whether the presence of the section enables a feature. */
    private static boolean choice(Section inner) {
        return inner.entries().stream().anyMatch(each -> each instanceof Section within && decides(within));
    }

    private static boolean decides(Section section) {
        return section != ServerOptions.ROOT
                && section.entries().stream().anyMatch(each -> each instanceof Option<?> o && o.isRequired());
    }

    /** Includes the default listener if none is configured. */
    private void listeners(Settings root) {
        Map<String, Settings> configured = root.sections(ListenersSection.LISTENERS);
        if (configured.isEmpty()) {
            Settings absent = new Settings(ListenersSection.LISTENERS.item(), DEFAULT);
            named("", ListenersSection.LISTENERS, Map.of(ListenersSection.DEFAULT_LISTENER, absent), DEFAULT);
        } else {
            named("", ListenersSection.LISTENERS, configured, null);
        }
    }

    /** @param place the source of the whole map, or null to omit it */
    private void named(String indent, NamedSections named, Map<String, Settings> items, Place place) {
        if (items.isEmpty()) {
            return;
        }
        line(indent + named.key() + ":", place);
        items.forEach((name, item) -> {
            line(indent + "  " + OptionText.quoted(name) + ":", null);
            entries(indent + "    ", item);
        });
    }

    private void list(String indent, SectionList list, List<Settings> items) {
        if (items.isEmpty()) {
            return;
        }
        line(indent + list.key() + ":", null);
        for (Settings item : items) {
            int before = text.length();
            entries(indent + "    ", item);
            text.setCharAt(before + indent.length() + 2, '-');
        }
    }

    private void line(String line, Place place) {
        text.append(line);
        if (place != null) {
            text.append(" ".repeat(Math.max(1, COMMENT_AT - line.length()))).append("# ")
                    .append(place.equals(options) ? "command line" : place.toString());
        }
        text.append('\n');
    }
}
