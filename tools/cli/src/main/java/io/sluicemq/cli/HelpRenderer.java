package io.sluicemq.cli;

import io.sluicemq.cli.http.BrokerConnectionOptions;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import picocli.CommandLine;
import picocli.CommandLine.Help;
import picocli.CommandLine.IHelpSectionRenderer;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.Model.UsageMessageSpec;

/** Renders {@code --help}: lists connection options separately and wraps footer text, except indented examples. */
public final class HelpRenderer {

    private HelpRenderer() {}

    /** The commands that the top-level help lists under one heading. */
    public record Section(String heading, List<String> commands) {

        public static Section of(String heading, String... commands) {
            return new Section(heading, List.of(commands));
        }
    }

    /** Installs this layout on a command and its subcommands, which it lists in {@code commandSections}. */
    public static CommandLine install(CommandLine command, List<Section> commandSections) {
        Map<String, IHelpSectionRenderer> sections = new LinkedHashMap<>(command.getHelpSectionMap());
        sections.put(UsageMessageSpec.SECTION_KEY_OPTION_LIST, HelpRenderer::options);
        sections.put(UsageMessageSpec.SECTION_KEY_FOOTER, HelpRenderer::footer);
        command.setHelpSectionMap(sections);
        command.getHelpSectionMap().remove(UsageMessageSpec.SECTION_KEY_COMMAND_LIST_HEADING);
        command.getHelpSectionMap()
                .put(UsageMessageSpec.SECTION_KEY_COMMAND_LIST, help -> commands(help, commandSections));
        abbreviate(command);
        return command;
    }

    private static String commands(Help help, List<Section> sections) {
        StringBuilder text = new StringBuilder();
        for (Section section : sections) {
            Map<String, Help> commands = new LinkedHashMap<>();
            section.commands().forEach(name -> commands.computeIfAbsent(name, help.subcommands()::get));
            text.append("%n%s:%n".formatted(section.heading())).append(help.commandList(commands));
        }
        return text.toString();
    }

    /** The connection options would otherwise crowd the parameters out of the synopsis. */
    private static void abbreviate(CommandLine command) {
        if (command.getCommandSpec().options().stream().anyMatch(BrokerConnectionOptions::includes)) {
            command.getCommandSpec().usageMessage().abbreviateSynopsis(true);
        }
        command.getSubcommands().values().forEach(HelpRenderer::abbreviate);
    }

    private static String options(Help help) {
        CommandSpec command = help.commandSpec();
        Comparator<OptionSpec> general = Comparator.comparing(option -> option.usageHelp() || option.versionHelp());
        List<OptionSpec> own =
                visible(command).filter(option -> !BrokerConnectionOptions.includes(option)).sorted(general).toList();
        List<OptionSpec> access = visible(command).filter(BrokerConnectionOptions::includes).toList();
        return list(help, own)
                + (access.isEmpty() ? "" : "%nConnection options:%n".formatted() + list(help, access));
    }

    private static Stream<OptionSpec> visible(CommandSpec command) {
        return command.options().stream().filter(option -> !option.hidden());
    }

    private static String list(Help help, List<OptionSpec> options) {
        CommandSpec command = help.commandSpec();
        // Size the layout for all options so that both lists and the parameters align.
        Help.Layout layout = help.createDefaultLayout(
                command.options(), command.positionalParameters(), help.colorScheme());
        layout.addOptions(options, help.parameterLabelRenderer());
        return layout.toString();
    }

    private static String footer(Help help) {
        UsageMessageSpec usage = help.commandSpec().usageMessage();
        StringBuilder text = new StringBuilder();
        List<String> paragraph = new ArrayList<>();
        for (String line : usage.footer()) {
            if (line.isEmpty() || line.startsWith(" ")) {
                appendWrapped(paragraph, usage.width(), text);
                text.append(line).append(System.lineSeparator());
            } else {
                paragraph.add(line);
            }
        }
        appendWrapped(paragraph, usage.width(), text);
        return text.toString();
    }

    private static void appendWrapped(List<String> paragraph, int width, StringBuilder text) {
        StringBuilder line = new StringBuilder();
        for (String word : String.join(" ", paragraph).split(" ")) {
            if (!line.isEmpty() && line.length() + 1 + word.length() >= width) {
                text.append(line).append(System.lineSeparator());
                line.setLength(0);
            }
            line.append(line.isEmpty() ? "" : " ").append(word);
        }
        if (!line.isEmpty()) {
            text.append(line).append(System.lineSeparator());
        }
        paragraph.clear();
    }
}
