package io.sluicemq.architecture;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Compares the page of limits with the constants in the code, the file {@code test/limits} and the tests. */
final class LimitCatalog {

    /** The table of such a section lists the sizes that count against one limit, which has the section's name. */
    private static final Set<String> SINGLE_LIMIT_SECTIONS = Set.of("Event-loop time", "Topology", "Connection memory");
    /** These list no limits of their own. */
    private static final Set<String> OTHER_SECTIONS = Set.of("Indirect bounds", "Structures without a charge");

    /** A time limits no memory or work. */
    private static final Pattern CONSTANT =
            Pattern.compile(
                    "static final (?:int|long) ((?:\\w+_)?(?:MAX|MAXIMUM|LIMIT)(?:_\\w+)?)(?<!NANOS|MILLIS|SECONDS) =");
    private static final Pattern ENUM_CONSTANT = Pattern.compile("(?m)^    ([A-Z][A-Z_]+)\\(");
    private static final Pattern TEST =
            Pattern.compile("(?ms)^    @ExceedsLimit\\((.*?\"}?)\\)$.*? void (\\w+)\\((.*?)^    }");
    private static final Pattern STRING = Pattern.compile("\"([^\"]+)\"");
    private static final Pattern BYSTANDER = Pattern.compile(
            "assert(Bystander|Isolated|Served)\\w*\\(|Bystander\\.assertProceeds\\(|\\.as\\(\"[^\"]*bystander");

    private final List<String> limits = new ArrayList<>();
    private final Set<String> tested = new HashSet<>();
    private final Set<String> exempt = new HashSet<>();
    private final Set<String> listed = new TreeSet<>();
    private final Set<String> declared = new TreeSet<>();
    private final List<String> problems = new ArrayList<>();

    LimitCatalog(String page, String list) {
        readPage(page);
        list.lines().filter(line -> !line.isBlank() && !line.startsWith("#")).forEach(this::readListLine);
    }

    private void readPage(String page) {
        String section = "";
        boolean inTable = false;
        for (String line : page.lines().toList()) {
            inTable &= line.startsWith("|");
            if (line.startsWith("## ")) {
                section = line.substring(3);
                if (SINGLE_LIMIT_SECTIONS.contains(section)) {
                    limits.add(section);
                }
            } else if (inTable && !SINGLE_LIMIT_SECTIONS.contains(section) && !OTHER_SECTIONS.contains(section)) {
                limits.add(line.substring(2, line.indexOf(" |")).replaceAll("[`\\[]|]\\(.*?\\)", ""));
            }
            inTable |= line.startsWith("| ---");
        }
    }

    private void readListLine(String line) {
        String[] parts = line.split(": ", 2);
        if (line.startsWith("  ") && parts.length == 2) {
            Stream.of(parts[1].split(" ", -1)).forEach(name -> listed.add(parts[0].strip() + "." + name));
        } else if (line.startsWith("limit: ")) {
            find(parts[1], "test/limits");
        } else if (line.matches("exempt: .+ -- .+")) {
            exempt.addAll(find(parts[1].split(" -- ", 2)[0], "test/limits"));
        } else if (!line.matches("other: .+")) {
            problems.add("test/limits has the invalid line '" + line + "'");
        }
    }

    private List<String> find(String start, String source) {
        List<String> found = limits.contains(start)
                ? List.of(start)
                : limits.stream().filter(each -> each.startsWith(start)).toList();
        if (found.size() != 1) {
            problems.add(source + " names '" + start + "', which must start exactly one row of limits.md, but starts "
                    + found);
        }
        return found;
    }

    void addMainClass(String name, String source) {
        (name.equals("Resource") || name.equals("Bound") ? ENUM_CONSTANT : CONSTANT).matcher(source).results()
                .forEach(each -> declared.add(name + "." + each.group(1)));
    }

    void addTestClass(String name, String source) {
        if (!source.contains("@ExceedsLimit")) {
            return;
        }
        TEST.matcher(source).results().forEach(test -> {
            String method = name + "." + test.group(2);
            String annotations = source.substring(source.lastIndexOf("\n\n", test.start()) + 1, test.start(2));
            if (!annotations.matches("(?s).*@(Test|ParameterizedTest|Contract)\\b.*") || source.contains("@Disabled")) {
                problems.add(method + " must be an enabled test");
            }
            if (!BYSTANDER.matcher(test.group(3)).find()) {
                problems.add(method + " must check a bystander");
            }
            STRING.matcher(test.group(1)).results().forEach(start -> tested.addAll(find(start.group(1), method)));
        });
    }

    List<String> problems() {
        return Stream.of(problems.stream(),
                limits.stream().filter(each -> !tested.contains(each) && !exempt.contains(each))
                        .map(each -> "the limit '" + each + "' needs a test with @ExceedsLimit"),
                declared.stream().filter(each -> !listed.contains(each)).map(each -> "add " + each + " to test/limits"),
                listed.stream().filter(each -> !declared.contains(each))
                        .map(each -> "delete " + each + " from test/limits"))
                .flatMap(each -> each).toList();
    }
}
