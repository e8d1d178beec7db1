package io.sluicemq.protocol.amqp10.terminus;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.topology.Destination;
import io.sluicemq.api.topology.RoutingType;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import net.jqwik.api.Assume;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.Chars;
import net.jqwik.api.constraints.StringLength;

/** Parsing of addresses with arbitrary characters. */
class LinkAddressProperties {

    private static String encoded(String text) {
        return URLEncoder.encode(text, StandardCharsets.UTF_8).replace("+", "%20");
    }

    private static boolean isText(String text) {
        return StandardCharsets.UTF_8.newEncoder().canEncode(text);
    }

    @Property
    void shouldDecodePercentEncoding(
            @ForAll @StringLength(min = 1, max = 60) String name, @ForAll @StringLength(max = 60) String key) {
        Assume.that(isText(name) && isText(key));
        assertThat(LinkAddress.parse("/queues/" + encoded(name), DestinationKind.ANY))
                .isEqualTo(new LinkAddress.Named(Destination.exact(name, RoutingType.ANYCAST)));
        assertThat(LinkAddress.parse("/exchanges/" + encoded(name) + "/" + encoded(key), DestinationKind.ANY))
                .isEqualTo(new LinkAddress.Exchange(name, key, true));
    }

    @Property
    void shouldParseAnyInputWithoutThrowing(
            @ForAll @Chars({'/', '%', 'q', '2', 'F', ':', 'ü'}) @StringLength(max = 12) String rest,
            @ForAll DestinationKind kind) {
        for (String start : new String[] {"", "/queues/", "/exchanges/", "/exchange/", "/queue/", "/topic/",
            "queue://"}) {
            LinkAddress address = LinkAddress.parse(start + rest, kind);
            assertThat(address).isNotNull();
            if (address instanceof LinkAddress.Named named) {
                assertThat(named.destination().name()).isNotEmpty();
            }
        }
    }

    @Property
    void shouldKeepPlainNameUnchanged(@ForAll @StringLength(min = 1, max = 60) String name) {
        Assume.that(!name.startsWith("/") && !name.startsWith("queue://") && !name.startsWith("topic://"));
        assertThat(LinkAddress.parse(name, DestinationKind.ANY))
                .isEqualTo(new LinkAddress.Named(Destination.address(name, null)));
        assertThat(LinkAddress.parse(name, DestinationKind.QUEUE))
                .isEqualTo(new LinkAddress.Named(Destination.address(name, RoutingType.ANYCAST)));
        assertThat(LinkAddress.parse(name, DestinationKind.TOPIC))
                .isEqualTo(new LinkAddress.Named(Destination.address(name, RoutingType.MULTICAST)));
    }
}
