package io.sluicemq.server.config;

import io.sluicemq.base.option.Option;
import io.sluicemq.base.option.OptionType.Kind;
import java.util.List;
import java.util.Locale;
import java.util.regex.Pattern;
import tools.jackson.databind.json.JsonMapper;

/** Formats option values as YAML that parses back to the same values. */
final class YamlValueFormatter {

    private static final JsonMapper JSON = JsonMapper.builder().build();
    private static final Pattern PLAIN = Pattern.compile("[A-Za-z/.][A-Za-z0-9_./%-]*");
    private static final List<String> NOT_TEXT =
            List.of("true", "false", "null", "yes", "no", "on", "off", "y", "n");

    private YamlValueFormatter() {}

    static <T> String of(Option<T> option, T value) {
        if (value instanceof List<?> list) {
            return "[" + String.join(", ", list.stream().map(each -> quoted(String.valueOf(each))).toList()) + "]";
        }
        String text = option.type().format(value);
        return isText(option) ? quoted(text) : text;
    }

    /** Formats an option's sample value. A list sample is comma-separated text. */
    static String sample(Option<?> option) {
        String text = option.sample();
        if (text == null) {
            return "";
        }
        if (option.type().syntax().kind() == Kind.LIST) {
            return "[" + text + "]";
        }
        return isText(option) ? quoted(text) : text;
    }

    private static boolean isText(Option<?> option) {
        return switch (option.type().syntax().kind()) {
            case TEXT, PATH, HOST_PORT, LIST -> true;
            case INTEGER, DECIMAL, TRUE_OR_FALSE, SIZE, SIZE_OR_PERCENT, DURATION, PERCENT, WORD, TABLE -> false;
        };
    }

    /** Quotes text that YAML or a reader could mistake for another type. */
    static String quoted(String text) {
        return PLAIN.matcher(text).matches() && !NOT_TEXT.contains(text.toLowerCase(Locale.ROOT))
                ? text
                : JSON.writeValueAsString(text);
    }
}
