package io.sluicemq.interop.contract;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.platform.commons.support.ReflectionSupport;

/**
 * Generates {@code target/protocol-support.md} from the suite's declarations and compares the documentation with it.
 */
class SupportTableTest {

    private static final String INTRODUCTION = """
            # Protocol support

            This table is generated from the [contract suite](../../test/README.md#the-contract-suite), which runs the same tests
            with each real client. The full build tests each "Yes". For connection settings, see [clients](clients.md).

            """;

    @Test
    void shouldTestEveryFeature() {
        Stream<ContractFeature> tested = ReflectionSupport.streamAllClassesInPackage(
                getClass().getPackageName(), _ -> true, name -> name.endsWith("Test"))
                .flatMap(type -> Stream.of(type.getDeclaredMethods()))
                .filter(method -> method.isAnnotationPresent(Contract.class))
                .filter(method -> Stream.of(method.getAnnotationsByType(Tag.class))
                        .noneMatch(tag -> tag.value().equals("extended")))
                .map(method -> method.getAnnotation(Contract.class).value());

        assertThat(tested).contains(ContractFeature.values());
    }

    @Test
    void shouldMatchTheDocumentation() throws IOException {
        Path generated = Files.writeString(Path.of("target", "protocol-support.md"), page());

        assertThat(Path.of("..", "..", "docs", "protocols", "protocol-support.md"))
                .as("copy %s to docs", generated.toAbsolutePath())
                .hasSameTextualContentAs(generated);
    }

    private static String page() {
        List<String> reasons = Stream.of(ContractFeature.values())
                .flatMap(feature -> Stream.of(ContractClient.values())
                        .map(client -> client.whyUnsupported(feature)))
                .filter(Objects::nonNull)
                .distinct()
                .toList();
        StringBuilder page = new StringBuilder(INTRODUCTION);
        page.append(row("Feature", client -> client.title)).append(row("---", _ -> "---"));
        for (ContractFeature feature : ContractFeature.values()) {
            page.append(row(feature.description, client -> {
                String reason = client.whyUnsupported(feature);
                return reason == null ? "Yes" : "No (" + (reasons.indexOf(reason) + 1) + ")";
            }));
        }
        page.append('\n');
        for (int i = 0; i < reasons.size(); i++) {
            page.append(i + 1).append(". ").append(reasons.get(i)).append('\n');
        }
        return page.toString();
    }

    private static String row(String heading, Function<ContractClient, String> cell) {
        return Stream.of(ContractClient.values())
                .map(cell)
                .collect(Collectors.joining(" | ", "| " + heading + " | ", " |\n"));
    }
}
