package io.sluicemq.architecture;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Finds the waits in a Java source whose time comes from neither {@code TestDeadline} nor {@code ShortWait}. */
final class OwnDeadlines {

    private static final Pattern TEXT = Pattern.compile(
            "(?s)\"\"\".*?\"\"\"|\"(?:[^\"\\\\]++|\\\\.)*+\"|'(?:[^'\\\\]|\\\\.)'|//[^\n]*|/\\*.*?\\*/");

    /** Calls that wait if they have a {@code Duration} or a {@code TimeUnit}. */
    private static final String WITH_UNIT = "get|poll\\w*(?<!Interval|Delay)|offer|try(?:Acquire|Lock)|await\\w*"
            + "|invoke(?:All|Any)|orTimeout|completeOnTimeout|waitFor|RawMqttClient|StompClient|WebDriverWait"
            + "|assertTimeout\\w*|timeout";

    /** Calls whose only argument, apart from a unit or a type, is the time to wait. */
    private static final String WITH_TIME = "atMost|waitAtMost|succeedsWithin|failsWithin|implicitlyWait|awaitExit"
            + "|(?<=\\.)(?:join|receive|receiveBody|nextDelivery)|waitForConfirms\\w*|waitForCompletion|setTimeToWait"
            + "|(?<=@)Timeout|(?:read|connect|open|send|drain|close|request)Timeout"
            + "|set(?:So|Read|Connect|Connection|Handshake|ChannelRpc|Call|Receive|Default)Timeout";

    private static final Pattern CALL = Pattern.compile("\\b(?=\\w++\\()(?:(" + WITH_TIME + ")|" + WITH_UNIT + ")\\(");
    private static final Pattern CLOCK = Pattern.compile(
            "System\\.(?:nanoTime\\(\\) \\+|(?:nanoTime|currentTimeMillis)\\(\\) - \\w+(?: [<>]=?|\\)+\\s*\\.isLessThan\\w*\\())");
    private static final Pattern UNIT =
            Pattern.compile("(unit = )?([\\w.]*Unit\\.)?((NANO|MICRO|MILLI)?SECONDS|MINUTES|HOURS)");
    private static final Pattern CONVERSION =
            Pattern.compile("value = |\\((int|long)\\) |[\\w.]*Duration\\.of\\w+\\(|[\\w.]+\\.to[A-Z]\\w+\\((?!\\))");
    private static final Pattern CONSTANT = Pattern.compile("(?:[A-Z]\\w+\\.)?([A-Z][A-Z_]+)\\b(?!\\.get\\()");
    private static final Pattern SHORT_WAIT = Pattern.compile(" ([A-Z_]+) =\\s+ShortWait\\.");
    private static final Pattern NAME = Pattern.compile("\\w+");

    private final String code;
    private final Set<String> shortWaits;

    private OwnDeadlines(String source, Set<String> shortWaits) {
        this.shortWaits = shortWaits;
        code = TEXT.matcher(source).replaceAll(text -> "\n".repeat((int) text.group().lines().count() - 1));
    }

    /** Returns the names of the constants that a source declares with {@code ShortWait}. */
    static Stream<String> shortWaitsOf(String source) {
        return SHORT_WAIT.matcher(source).results().map(constant -> constant.group(1));
    }

    /** Returns the line numbers. {@code shortWaits} are the constants of other classes that a wait may use. */
    static List<Long> in(String source, Set<String> shortWaits) {
        return new OwnDeadlines(source, shortWaits).find();
    }

    private List<Long> find() {
        List<Integer> offsets = new ArrayList<>();
        for (Matcher call = CALL.matcher(code); call.find();) {
            if (times(arguments(call.end()), call.group(1) != null).stream().anyMatch(this::isOwn)) {
                offsets.add(call.end());
            }
        }
        for (Matcher clock = CLOCK.matcher(code); clock.find();) {
            if (isOwn(arguments(clock.end()).getFirst())) {
                offsets.add(clock.end());
            }
        }
        return offsets.stream().map(offset -> code.substring(0, offset).lines().count()).toList();
    }

    private List<String> times(List<String> arguments, boolean alwaysWaits) {
        for (int i = 1; i < arguments.size(); i++) {
            if (UNIT.matcher(arguments.get(i)).matches()) {
                return List.of(arguments.get(i - 1));
            }
        }
        arguments.removeIf(each -> each.endsWith(".class") || each.startsWith("threadMode"));
        return alwaysWaits && arguments.size() == 1
                ? arguments
                : arguments.stream().filter(each -> resolve(each).contains("Duration.of")).toList();
    }

    /** A parameter or a campaign's option is chosen elsewhere, and zero means no wait or no limit. */
    private boolean isOwn(String time) {
        String value = withoutConversions(resolve(withoutConversions(time)));
        if (value.startsWith("TestDeadline.")) {
            return value.contains(" / ") || value.contains("dividedBy");
        }
        Matcher constant = CONSTANT.matcher(value);
        return !value.contains("TestDeadline.")
                && (value.matches("(?s)[1-9].*") || constant.lookingAt() && !shortWaits.contains(constant.group(1)));
    }

    private static String withoutConversions(String time) {
        return CONVERSION.matcher(time).replaceAll("");
    }

    /** Returns the initializer if the expression begins with a variable of this source. */
    private String resolve(String expression) {
        Matcher name = NAME.matcher(expression);
        if (name.lookingAt()) {
            for (String type : List.of("int", "long", "Duration", "var")) {
                String declaration = " " + type + " " + name.group() + " =";
                int start = code.indexOf(declaration);
                if (start >= 0) {
                    return arguments(start + declaration.length()).getFirst();
                }
            }
        }
        return expression;
    }

    /** Splits the code at commas, up to the end of the enclosing call or statement. */
    private List<String> arguments(int from) {
        List<String> arguments = new ArrayList<>();
        int start = from;
        for (int i = from, depth = 0;; i++) {
            char next = code.charAt(i);
            if (depth == 0 && ",);}".indexOf(next) >= 0) {
                arguments.add(code.substring(start, i).strip());
                start = i + 1;
                if (next != ',') {
                    return arguments;
                }
            } else if (next == '(' || next == '{') {
                depth++;
            } else if (next == ')' || next == '}') {
                depth--;
            }
        }
    }
}
