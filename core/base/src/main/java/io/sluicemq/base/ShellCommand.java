package io.sluicemq.base;

import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Formats a {@code sluicemq} command that an operator pastes into a POSIX shell. Clients choose the names in it, so
 * neither the shell nor the command may take a name for anything else. Immutable.
 */
public final class ShellCommand {

    private static final Pattern PLAIN_WORD = Pattern.compile("[\\w/-][\\w.:@/=-]*");

    private final String verb;
    private final List<String> operands;
    private final List<String> options;

    private ShellCommand(String verb, List<String> operands, List<String> options) {
        this.verb = verb;
        this.operands = operands;
        this.options = options;
    }

    /** @param verb such as {@code close connection} */
    public static ShellCommand of(String verb, String... operands) {
        return new ShellCommand(verb, List.of(operands), List.of());
    }

    /** @param option such as {@code --count} */
    public ShellCommand with(String option, String value) {
        List<String> all = new ArrayList<>(options);
        all.add(option + (value.startsWith("-") ? "=" : " ") + quote(value));
        return new ShellCommand(verb, operands, all);
    }

    public ShellCommand inVirtualHost(String virtualHost) {
        return virtualHost.equals("/") ? this : with("--vhost", virtualHost);
    }

    public static String quote(String word) {
        return PLAIN_WORD.matcher(word).matches() ? word : "'" + word.replace("'", "'\\''") + "'";
    }

    @Override
    public String toString() {
        Stream<String> quoted = operands.stream().map(ShellCommand::quote);
        Stream<String> words = operands.stream().anyMatch(each -> each.startsWith("-"))
                ? Stream.concat(options.stream(), Stream.concat(Stream.of("--"), quoted))
                : Stream.concat(quoted, options.stream());
        return "sluicemq " + verb + " " + String.join(" ", words.toList());
    }
}
