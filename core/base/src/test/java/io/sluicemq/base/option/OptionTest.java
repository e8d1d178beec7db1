package io.sluicemq.base.option;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

class OptionTest {

    private static final Option<Integer> PORT = Option.of("port", OptionType.INT, "A port.").between(0, 65535)
            .defaultsTo(5672);

    @Test
    void shouldDescribeAllConstraints() {
        Option<Integer> peers = Option.of("peers", OptionType.INT, "").withUnit("peers").atLeast(1);
        Option<Long> frame = Option.of("frame", OptionType.SIZE, "").between(4096L, 1L << 20);

        assertThat(PORT.expected()).isEqualTo("a whole number from 0 to 65535");
        assertThat(peers.expected()).isEqualTo("a whole number of peers, at least 1");
        assertThat(frame.expected())
                .isEqualTo("a size such as 64KiB, 10MiB or a plain number of bytes, from 4KiB to 1MiB");
    }

    @Test
    void shouldEnforceBoundsOnParsedAndSetValues() throws InvalidOptionValueException {
        assertThat(PORT.parse("65535")).isEqualTo(65535);
        assertThat(PORT.check(0)).isZero();
        assertThatThrownBy(() -> PORT.parse("65536")).hasMessage("a whole number from 0 to 65535");
        assertThatThrownBy(() -> PORT.parse("x")).hasMessage("a whole number from 0 to 65535");
        assertThatThrownBy(() -> PORT.check(-1)).hasMessage("a whole number from 0 to 65535");
        assertThatThrownBy(() -> PORT.check(null)).hasMessage("a whole number from 0 to 65535");
    }

    @Test
    void shouldFormatDefault() {
        Option<Duration> time = Option.of("time", OptionType.DURATION, "").defaultsTo(Duration.ofSeconds(90));
        Option<Integer> cores = Option.of("cores", OptionType.INT, "").defaultsTo(() -> 7, "all of them");

        assertThat(time.defaultText()).isEqualTo("90s");
        assertThat(cores.defaultText()).isEqualTo("all of them");
        assertThat(cores.defaultValue()).isEqualTo(7);
    }

    @Test
    void shouldRejectBoundsForUnorderedType() {
        Option<String> name = Option.of("name", OptionType.STRING, "");

        assertThatThrownBy(() -> name.atLeast("a")).isInstanceOf(IllegalArgumentException.class);
    }

    @Test
    void shouldSuggestNearestKey() {
        List<String> keys = List.of("listeners", "virtual-hosts", "users", "limits", "loops");

        assertThat(SpellingSuggester.suggest("listner", keys)).contains("listeners");
        assertThat(SpellingSuggester.suggest("virtual_hosts", keys)).contains("virtual-hosts");
        assertThat(SpellingSuggester.suggest("virtualHosts", keys)).contains("virtual-hosts");
        assertThat(SpellingSuggester.suggest("user", keys)).contains("users");
        assertThat(SpellingSuggester.suggest("lopos", keys)).contains("loops");
        assertThat(SpellingSuggester.suggest("queues", keys)).isEmpty();
        assertThat(SpellingSuggester.suggest("", keys)).isEmpty();
    }

    @Test
    void shouldReturnDefaultsForUnsetOptions() throws InvalidOptionValueException {
        ConfigSection inner = new ConfigSection("amqp", "", PORT);
        ConfigSection root = new ConfigSection("", "", inner);
        ConfigValues settings = new ConfigValues(root, ConfigLocation.of("test"));

        assertThat(settings.section(inner).get(PORT)).isEqualTo(5672);

        settings.getOrCreate(inner, new ConfigLocation("file", 3, 1)).set(PORT, 1, new ConfigLocation("file", 3, 7));

        assertThat(settings.section(inner).get(PORT)).isEqualTo(1);
        assertThat(settings.section(inner).location(PORT)).hasToString("file:3:7");
        assertThatThrownBy(() -> settings.get(PORT)).isInstanceOf(IllegalArgumentException.class);
    }

    @Test
    void shouldRefuseASectionThatDeclaresAKeyTwice() {
        assertThatThrownBy(() -> new ConfigSection("amqp", "", PORT, PORT))
                .isInstanceOf(IllegalArgumentException.class);
    }
}
