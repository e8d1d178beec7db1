package io.sluicemq.importer;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import org.junit.jupiter.api.Test;

class WildFlySubsystemTest extends ImportFixture {

    @Test
    void shouldReadOnlyTheMessagingSubsystemAndRankTheReport() throws IOException {
        convert("standalone-full.xml", """
                <server xmlns="urn:jboss:domain:20.0">
                  <extensions><extension module="org.wildfly.extension.messaging-activemq"/></extensions>
                  <profile>
                    <subsystem xmlns="urn:jboss:domain:undertow:14.0"><server name="default-server"/></subsystem>
                    <subsystem xmlns="urn:jboss:domain:messaging-activemq:16.0">
                      <server name="default">
                        <journal pool-files="10"/>
                        <security-setting name="#"><role name="guest" send="true" consume="true" create-non-durable-queue="true"/></security-setting>
                        <address-setting name="#" dead-letter-address="jms.queue.DLQ" max-size-bytes="10485760"/>
                        <http-acceptor name="http-acceptor" http-listener="default"/>
                        <remote-acceptor name="netty" socket-binding="messaging"/>
                        <remote-connector name="other" socket-binding="other"/>
                        <in-vm-connector name="in-vm" server-id="0"/>
                        <divert name="d" address="jms.queue.orders" forwarding-address="jms.topic.news"
                                transformer-class-name="Enrich"/>
                        <bridge name="b" queue-name="jms.queue.orders" static-connectors="other" user="u" password="p"/>
                        <jms-queue name="orders" entries="queue/orders java:jboss/exported/jms/orders"/>
                        <jms-topic name="news" entries="java:/jms/news"/>
                        <pooled-connection-factory name="ra" entries="java:/JmsXA" connectors="in-vm" transaction="xa"
                                                   connection-ttl="5000" consumer-window-size="0"/>
                      </server>
                    </subsystem>
                  </profile>
                  <socket-binding-group name="standard-sockets">
                    <socket-binding name="messaging" port="5445"/>
                    <outbound-socket-binding name="other"><remote-destination host="b" port="61616"/></outbound-socket-binding>
                  </socket-binding-group>
                </server>
                """);

        assertThat(result.yaml()).contains(
                "port: 5445", "dead-letter-address: DLQ", "max-size-bytes: 10MiB", "- name: orders", "- name: news",
                "match: orders", "amqp://b:61616");
        assertThat(report()).noneMatch(line -> line.contains("extension") || line.contains("socket-binding"));
        assertThat(result.notes()).extracting(ImportNote::impact).isSorted().contains(ImportNote.Impact.MESSAGES,
                ImportNote.Impact.BEHAVIOR, ImportNote.Impact.HARMLESS);
        assertThat(result.notes()).filteredOn(note -> note.impact() == ImportNote.Impact.MESSAGES)
                .extracting(ImportNote::setting).contains("divert[d]/transformer-class-name")
                .noneMatch(setting -> setting.contains("acceptor"));
        assertThat(result.clientSettings()).contains(
                "queue.queue/orders=orders", "queue.jms/orders=orders", "topic.java\\:/jms/news=news",
                "connectionFactory.java\\:/JmsXA=tcp://localhost:5445?connectionTTL=5000&consumerWindowSize=0");
    }

    @Test
    void shouldNotTakeAHashOfWildFlyForAPassword() throws IOException {
        convert("standalone.xml", "<subsystem><server name='default'><jms-queue name='q'/></server></subsystem>",
                "application-users.properties", "ann=0123456789abcdef0123456789abcdef");

        assertThat(result.yaml()).contains("name: q").doesNotContain("0123");
        assertReported("application-users.properties:1: unsupported");
    }
}
