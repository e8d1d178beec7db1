package io.sluicemq.server.http;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A strictly parsed scrape in OpenMetrics 1.0 (the used subset of its ABNF) or text format 0.0.4. Immutable.
 *
 * @param types metric family types by name
 * @param samples values by series, such as {@code up{a="1",b="2"}}, in order of appearance
 */
record PrometheusScrape(Map<String, String> types, Map<String, Double> samples) {

    private static final Pattern METADATA = Pattern.compile("# (HELP|TYPE|UNIT) ([a-zA-Z_:][a-zA-Z0-9_:]*) ?(.*)");
    private static final Pattern SAMPLE =
            Pattern.compile("([a-zA-Z_:][a-zA-Z0-9_:]*)(\\{(.*)})? (NaN|[+-]Inf|-?[0-9.]+(?:E-?[0-9]+)?)");
    private static final Pattern LABEL = Pattern.compile("([a-zA-Z_][a-zA-Z0-9_]*)=\"((?:[^\"\\\\]|\\\\[\"\\\\n])*)\"");

    /** @throws AssertionError if it is not OpenMetrics */
    static PrometheusScrape ofOpenMetrics(String text) {
        if (!text.endsWith("\n# EOF\n")) {
            throw new AssertionError("missing final # EOF");
        }
        return of(text.substring(0, text.length() - "# EOF\n".length()), true);
    }

    /** @throws AssertionError if it is not the text format */
    static PrometheusScrape of(String text) {
        return of(text, false);
    }

    private static PrometheusScrape of(String text, boolean open) {
        Map<String, String> types = new HashMap<>();
        Map<String, Double> samples = new LinkedHashMap<>();
        Set<String> finished = new HashSet<>();
        String family = null;
        for (String line : text.split("\n", -1)) {
            if (line.isEmpty()) {
                continue;
            }
            Matcher about = METADATA.matcher(line);
            if (about.matches()) {
                if (!about.group(2).equals(family)) {
                    if (!finished.add(about.group(2))) {
                        throw new AssertionError("duplicate metric family: " + line);
                    }
                    family = about.group(2);
                }
                if (about.group(1).equals("TYPE")) {
                    types.put(family, about.group(3));
                } else if (about.group(1).equals("UNIT") && !family.endsWith("_" + about.group(3))) {
                    throw new AssertionError("the unit is not in the name: " + line);
                }
                continue;
            }
            Matcher sample = SAMPLE.matcher(line);
            if (!sample.matches()) {
                throw new AssertionError("not a sample: " + line);
            }
            String name = sample.group(1);
            if (family == null || !belongs(name, family, types.get(family), open)) {
                throw new AssertionError("sample outside family " + family + ": " + line);
            }
            String key = name + labels(sample.group(3), line);
            if (samples.put(key, value(sample.group(4))) != null) {
                throw new AssertionError("duplicate sample: " + line);
            }
        }
        return new PrometheusScrape(types, samples);
    }

    private static boolean belongs(String name, String family, String type, boolean open) {
        if (!name.startsWith(family)) {
            return false;
        }
        String suffix = name.substring(family.length());
        return switch (type) {
            case "counter" -> open ? suffix.equals("_total") || suffix.equals("_created") : suffix.isEmpty();
            case "gauge" -> suffix.isEmpty();
            case "info" -> suffix.equals("_info");
            case "histogram" -> List.of("_bucket", "_count", "_sum", "_created").contains(suffix);
            case "summary" -> List.of("", "_count", "_sum", "_created").contains(suffix);
            default -> throw new AssertionError("unexpected type " + type + " of " + family);
        };
    }

    private static String labels(String text, String line) {
        if (text == null) {
            return "";
        }
        Matcher label = LABEL.matcher(text);
        List<String> found = new ArrayList<>();
        int at = 0;
        while (at < text.length()) {
            if (!label.find(at) || label.start() != at) {
                throw new AssertionError("no label at " + at + " of " + line);
            }
            found.add(label.group());
            at = label.end();
            if (at < text.length() && text.charAt(at++) != ',') {
                throw new AssertionError("no comma at " + at + " of " + line);
            }
        }
        return "{" + String.join(",", found) + "}";
    }

    private static double value(String text) {
        return switch (text) {
            case "+Inf" -> Double.POSITIVE_INFINITY;
            case "-Inf" -> Double.NEGATIVE_INFINITY;
            default -> Double.parseDouble(text);
        };
    }

    /** Returns one sample's value; fails if it is missing. */
    double value(String name, String... labels) {
        String key = name + (labels.length == 0 ? "" : "{" + String.join(",", labels) + "}");
        Double found = samples.get(key);
        if (found == null) {
            throw new AssertionError("not found: " + key + "; samples with that name: "
                    + samples.keySet().stream().filter(each -> each.startsWith(name)).toList());
        }
        return found;
    }

    /** Returns all series of a metric. */
    List<String> seriesOf(String name) {
        return samples.keySet().stream().filter(each -> each.startsWith(name + "{") || each.equals(name)).toList();
    }
}
