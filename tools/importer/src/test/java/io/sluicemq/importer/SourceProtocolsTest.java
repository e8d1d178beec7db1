package io.sluicemq.importer;

import java.io.IOException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SourceProtocolsTest extends ImportFixture {

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            <transportConnector name="a" uri="nio://h:1"/>                               | openwire
            <transportConnector name="a" uri="mqtt+nio://h:1"/>                          | mqtt
            <transportConnector name="a" uri="amqp://h:1"/>                              | amqp-1-0
            <transportConnector name="a" uri="tcp://h:1?wireFormat=stomp"/>              | stomp
            <transportConnector name="a" uri="ws://h:1"/>                                | amqp-1-0, stomp, mqtt, websocket
            <transportConnector name="a" uri="auto+nio://h:1"/>                          | amqp-1-0, openwire, stomp, mqtt
            <transportConnector name="a" uri="auto://h:1?auto.protocols=default,stomp"/> | openwire, stomp
            <acceptor name="a">tcp://h:1?protocols=AMQP,CUSTOM</acceptor>                | amqp-1-0, websocket
            <acceptor name="a">tcp://h:1?protocols=HORNETQ,CORE</acceptor>               | core, websocket
            """)
    void shouldGiveAPortOnlyTheProtocolsThatItHad(String source, String protocols) throws IOException {
        convert("source.xml", source);

        assertOutput("listeners: {a: {host: h, port: 1, protocols: [" + protocols + "]}}");
    }

    @Test
    void shouldLeaveOutAPortWithoutAKnownProtocol() throws IOException {
        convert("broker.xml", """
                <acceptor name="a">tcp://h:1?protocols=MQTT</acceptor>
                <acceptor name="b">tcp://h:2?protocols=CUSTOM</acceptor>
                <acceptor name="c">tcp://h:3?protocols=${unknown}</acceptor>
                """);

        assertOutput("listeners: {a: {host: h, port: 1, protocols: [mqtt, websocket]}}");
        assertReported("broker.xml:2: unsupported", "broker.xml:3: unsupported");
    }
}
