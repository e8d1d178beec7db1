package io.sluicemq.metadata.config.format;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Map;
import net.jqwik.api.Arbitraries;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Provide;
import net.jqwik.api.Tag;
import org.snakeyaml.engine.v2.api.Load;
import org.snakeyaml.engine.v2.api.LoadSettings;
import org.snakeyaml.engine.v2.schema.CoreSchema;

@Tag("full")
class YamlFormatterProperties {

    @Property
    void shouldWriteTextThatParsesBack(@ForAll("texts") String text) {
        Object value = Map.of("key", List.of(text, 1, true));
        Load yaml = new Load(LoadSettings.builder().setSchema(new CoreSchema()).build());
        String written = YamlFormatter.format(value);

        assertThat(written).hasLineCount(1);
        assertThat(yaml.loadFromString(written)).isEqualTo(value);
        assertThat(YamlFormatter.toAscii(written)).matches("[ -~]+");
        assertThat(yaml.loadFromString(YamlFormatter.toAscii(written))).isEqualTo(value);
    }

    @Provide
    Arbitrary<String> texts() {
        Arbitrary<String> pieces = Arbitraries.of(
                "a", "1", "10s", ".", "/", "%", "-", "null", "True", "inf", " ", "#", ":", ",", "\"", "\\", "$", "\n",
                "\t", "é", Character.toString(0x85), Character.toString(0x2028), Character.toString(0x1F600));
        return Arbitraries.oneOf(
                pieces.list().ofMaxSize(4).map(all -> String.join("", all)), Arbitraries.strings().ofMaxLength(20));
    }
}
