package io.sluicemq.architecture;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Checks the module table against the order of the six folders. {@link ArchitectureTest} checks the classes against it. */
class FolderOrderTest {

    private static final Map<String, Integer> LAYERS =
            Map.of("core", 0, "protocol", 1, "cluster", 1, "admin", 1, "server", 2, "tools", 3);

    private final List<ModuleDefinition> modules = SourceTree.modules().modules();

    @Test
    void shouldKeepEveryModuleInOneOfTheSixFolders() {
        assertThat(SourceTree.builtModules())
                .filteredOn(module -> !module.equals("dist") && !module.startsWith("test/"))
                .extracting(FolderOrderTest::folderOf).hasSameElementsAs(LAYERS.keySet());
        assertThat(SourceTree.sources("dist", "src/main/java")).isEmpty();
    }

    @Test
    void shouldAllowImportsOnlyFromLowerFolders() {
        assertThat(modules).allSatisfy(module -> assertThat(module.modules())
                .allMatch(imported -> mayImport(module.directory(), imported)));
    }

    @ParameterizedTest
    @CsvSource({"core/broker, protocol/common", "admin/http, cluster/shard", "cluster/raft, protocol/transport",
        "protocol/mqtt, core/broker", "server/runtime, tools/cli", "tools/cli, admin/http"})
    void shouldRefuseAnImportAgainstTheOrder(String module, String imported) {
        assertThat(mayImport(module, imported)).isFalse();
    }

    private static boolean mayImport(String module, String imported) {
        int layer = LAYERS.get(folderOf(module));
        return switch (imported) {
            case "core/broker" -> layer >= LAYERS.get("server");
            case "admin/http" -> Set.of("server/runtime", "server/standby").contains(module);
            default -> folderOf(module).equals(folderOf(imported)) || layer > LAYERS.get(folderOf(imported));
        };
    }

    private static String folderOf(String module) {
        return module.split("/")[0];
    }
}
