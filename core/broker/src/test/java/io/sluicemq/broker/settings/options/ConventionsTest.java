package io.sluicemq.broker.settings.options;

import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.sluicemq.broker.settings.options.Conventions.Row;
import io.sluicemq.broker.settings.options.Conventions.Support;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.Locale;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class ConventionsTest {

    private static final String BEGIN = "<!-- conventions:begin -->\n";
    private static final String END = "<!-- conventions:end -->";

    @Test
    void shouldRefuseExactlyTheRefusedNamesWithAnErrorThatNamesThem() {
        for (Row row : Conventions.ROWS) {
            if (row.kind() == Conventions.Kind.HEADER || row.kind() == Conventions.Kind.ATTRIBUTE) {
                continue;
            }
            for (String pattern : row.names()) {
                String name = pattern.replace("*", "sample");
                Object error = switch (row.kind()) {
                    case DESTINATION -> Conventions.checkDestination(name, "/");
                    case SELECTOR -> catchThrowable(() -> Conventions.checkSelector("a = 'XPATH' OR " + name + " b"));
                    default -> ArgumentValidator.valueOf(row.kind().name())
                            .check("q", "/", Map.<String, @Nullable Object>of(name, 1));
                };
                if (row.support() == Support.REFUSED) {
                    assertThat(error).as(name).isNotNull().asString().contains(name);
                } else {
                    assertThat(error).as(name).isNull();
                }
            }
        }
    }

    @Test
    void shouldGiveTheReasonWhyANameIsHarmless() {
        assertThat(Conventions.ROWS).noneMatch(row -> row.support() == Support.HARMLESS && row.note().isEmpty());
    }

    @Test
    void shouldMatchTheDocumentation() throws IOException {
        StringBuilder tables = new StringBuilder();
        for (String peer : Conventions.ROWS.stream().map(Row::peer).distinct().sorted().toList()) {
            tables.append("\n## ").append(peer).append("\n\n| Kind | Names | Support |\n| --- | --- | --- |\n");
            Conventions.ROWS.stream().filter(row -> row.peer().equals(peer)).sorted(Comparator.comparing(Row::kind))
                    .forEach(row -> tables.append(format(row)));
        }
        String page = Files.readString(Path.of("../../docs/protocols/conventions.md"));
        String expected = page.substring(0, page.indexOf(BEGIN) + BEGIN.length()) + tables + "\n"
                + page.substring(page.indexOf(END));
        Files.writeString(Path.of("target/conventions.md"), expected);

        assertThat(page).as("copy core/broker/target/conventions.md to docs/protocols").isEqualTo(expected);
    }

    private static String format(Row row) {
        String kind = switch (row.kind()) {
            case QUEUE, EXCHANGE, BINDING, CONSUMER -> capitalize(row.kind()) + " argument";
            case DESTINATION, SELECTOR, HEADER, ATTRIBUTE -> capitalize(row.kind());
        };
        return "| " + kind + " | " + row.names().stream().map(name -> "`" + name + "`").collect(joining(", ")) + " | "
                + (capitalize(row.support()) + ". " + row.note()).strip() + " |\n";
    }

    private static String capitalize(Enum<?> value) {
        return value.name().charAt(0) + value.name().substring(1).toLowerCase(Locale.ROOT);
    }
}
