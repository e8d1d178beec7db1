package io.sluicemq.cli;

import io.sluicemq.base.option.SpellingSuggester;
import io.sluicemq.cli.text.TerminalEscaper;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import picocli.CommandLine;
import picocli.CommandLine.IParameterExceptionHandler;
import picocli.CommandLine.MissingParameterException;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.OverwrittenOptionException;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.TypeConversionException;
import picocli.CommandLine.UnmatchedArgumentException;

/** Reports a usage error in one line, followed by a pointer to {@code --help}. Never echoes a password. */
public final class UsageErrorHandler implements IParameterExceptionHandler {

    private static final String PASSWORD = "--password";

    @Override
    public int handleParseException(ParameterException error, String[] arguments) {
        CommandLine command = error.getCommandLine();
        String name = command.getCommandSpec().qualifiedName();
        command.getErr().println(name + ": " + TerminalEscaper.escape(describe(error, arguments)));
        command.getErr().println("Run '" + name + " --help' for the "
                + (command.getSubcommands().isEmpty() ? "options." : "commands."));
        command.getErr().flush();
        return command.getCommandSpec().exitCodeOnInvalidInput();
    }

    private static String describe(ParameterException error, String[] arguments) {
        CommandSpec command = error.getCommandLine().getCommandSpec();
        if (Arrays.stream(arguments).anyMatch(each -> each.equals(PASSWORD) || each.startsWith(PASSWORD + "="))) {
            return "--password is not supported because other users can see command-line arguments; use "
                    + (command.findOption("--url") == null ? "" : "SLUICEMQ_PASSWORD or ") + "--password-file FILE";
        }
        // Report an unknown option first: its value may have been parsed as another argument and caused this error.
        Optional<String> unknown = error.getArgSpec() == null && !(error instanceof UnmatchedArgumentException)
                ? Optional.empty()
                : Arrays.stream(arguments)
                        .takeWhile(each -> !each.equals("--"))
                        .filter(each -> each.matches("--[a-z].*"))
                        .map(UsageErrorHandler::optionName)
                        .filter(each -> command.findOption(each) == null
                                && !command.negatedOptionsMap().containsKey(each))
                        .findFirst();
        if (unknown.isPresent()) {
            return unknown(command, unknown.get());
        }
        return switch (error) {
            case UnmatchedArgumentException unmatched -> unmatched(command, unmatched);
            case MissingParameterException missing -> missing(missing);
            case OverwrittenOptionException twice -> label(twice.getOverwritten()) + " is specified twice";
            case ParameterException _ when error.getArgSpec() != null && error.getValue() != null ->
                value(error, error.getArgSpec());
            default -> String.valueOf(error.getMessage());
        };
    }

    private static String optionName(String option) {
        return option.contains("=") ? option.substring(0, option.indexOf('=')) : option;
    }

    private static String unknown(CommandSpec command, String option) {
        List<String> known = command.options().stream()
                .filter(each -> !each.hidden())
                .flatMap(each -> Arrays.stream(each.names()))
                .filter(each -> each.startsWith("--"))
                .toList();
        return "unknown option " + option + (option.startsWith("--") ? suggestion(option, known) : "");
    }

    private static String unmatched(CommandSpec command, UnmatchedArgumentException error) {
        String first = error.getUnmatched().getFirst();
        if (error.isUnknownOption()) {
            return unknown(command, optionName(first));
        }
        if (!command.subcommands().isEmpty()) {
            List<String> known = List.copyOf(command.subcommands().keySet());
            String suggestion = suggestion(first, known);
            return "unknown command '" + first + "'" + (suggestion.isEmpty() && known.size() <= 10
                    ? ": expected " + alternatives(known)
                    : suggestion);
        }
        List<String> expected = command.positionalParameters().stream().map(ArgSpec::paramLabel).toList();
        return "unexpected argument '" + first + "': expected " + (expected.isEmpty()
                ? "only options"
                : String.join(" ", expected));
    }

    private static String missing(MissingParameterException error) {
        String missing = error.getMissing().stream().map(UsageErrorHandler::label).collect(Collectors.joining(" and "));
        if (missing.isEmpty()) {
            return String.valueOf(error.getMessage());
        }
        if (error.getMissing().getFirst() instanceof OptionSpec option && !option.required()) {
            return missing + " requires a value: expected " + option.paramLabel();
        }
        return missing + (error.getMissing().size() == 1 ? " is missing" : " are missing");
    }

    private static String value(ParameterException error, ArgSpec argument) {
        String name = label(argument);
        String value = error.getValue();
        Class<?> type = argument.auxiliaryTypes().length > 0 ? argument.auxiliaryTypes()[0] : argument.type();
        if (error.getCause() instanceof TypeConversionException reason && argument.converters().length > 0) {
            return name + ": " + reason.getMessage();
        }
        if (Map.class.isAssignableFrom(argument.type())) {
            return name + " is '" + value + "': expected " + argument.paramLabel();
        }
        if (type.isEnum()) {
            List<String> known = Arrays.stream(type.getEnumConstants())
                    .map(each -> each.toString().toLowerCase(Locale.ROOT))
                    .toList();
            return name + " is '" + value + "': expected " + alternatives(known) + suggestion(value, known);
        }
        if (Stream.of(int.class, Integer.class, long.class, Long.class).anyMatch(type::equals)) {
            return name + " is '" + value + "': expected an integer";
        }
        if (type == double.class || type == Double.class) {
            return name + " is '" + value + "': expected a number";
        }
        return "invalid value '" + value + "' for " + name;
    }

    private static String label(ArgSpec argument) {
        return argument instanceof OptionSpec option ? option.longestName() : argument.paramLabel();
    }

    private static String suggestion(String word, List<String> known) {
        return SpellingSuggester.suggest(word, known).map(nearest -> ", did you mean " + nearest + "?").orElse("");
    }

    /** {@code a, b or c}. */
    static String alternatives(List<String> words) {
        return words.size() < 2
                ? String.join("", words)
                : String.join(", ", words.subList(0, words.size() - 1)) + " or " + words.getLast();
    }
}
