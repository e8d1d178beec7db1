package io.sluicemq.base;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class ShellCommandTest {

    @Test
    void shouldQuoteOnlyWhatAShellWouldInterpret() {
        assertThat(ShellCommand.of("limit", "a.b", "max-size-bytes=2").inVirtualHost("/"))
                .hasToString("sluicemq limit a.b max-size-bytes=2");
        assertThat(ShellCommand.of("resume", "it's $(x)").inVirtualHost("a b"))
                .hasToString("sluicemq resume 'it'\\''s $(x)' --vhost 'a b'");
    }

    @Test
    void shouldKeepANameFromBecomingAnOption() {
        assertThat(ShellCommand.of("move", "--help").with("--to", "--yes").inVirtualHost("shop"))
                .hasToString("sluicemq move --to=--yes --vhost shop -- --help");
    }
}
