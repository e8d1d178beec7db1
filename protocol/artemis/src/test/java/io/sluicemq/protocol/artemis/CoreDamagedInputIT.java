package io.sluicemq.protocol.artemis;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.protocol.artemis.CoreWireClient.SessionMode;
import io.sluicemq.protocol.artemis.codec.PacketType;
import io.sluicemq.protocol.artemis.codec.PacketWriter;
import io.sluicemq.protocol.artemis.message.CoreDialect;
import io.sluicemq.protocol.common.DamagedInputContract;
import io.sluicemq.protocol.common.InMemoryBroker.Connection;
import io.sluicemq.protocol.common.ProtocolProvider;
import java.util.Map;
import org.junit.jupiter.api.Tag;

@Tag("full")
class CoreDamagedInputIT extends DamagedInputContract {
    @Override
    protected ProtocolProvider provider() {
        return new CoreProvider();
    }

    @Override
    protected byte[] preamble() {
        return CoreDialect.ARTEMIS.name().getBytes(UTF_8);
    }

    @Override
    protected void converse(Connection connection) {
        CoreWireClient client = new CoreWireClient(connection, CoreDialect.ARTEMIS);
        client.call(new PacketWriter().begin(PacketType.PING, 0).int64(60_000));
        client.open(SessionMode.TRANSACTED);
        client.call(client.packet(PacketType.ADD_UNIQUE_METADATA).string("jms-client-id").string("c"));
        client.call(client.packet(PacketType.CREATE_QUEUE).simpleString("a").simpleString("t").nulls(2).bool(true)
                .bool(true));
        client.consume("q", 1000);
        client.requestCredit("q", 1000);
        client.send("q", "one", Map.of("JMSXUserID", "bob"));
        client.beginLarge("q", Map.of("n", 1));
        client.continueLarge("tw", false);
        client.continueLarge("o", true);
        client.commit();
        assertThat(client.bodies()).containsExactly("one", "two");
        client.acknowledgeAll();
        client.rollback();
        client.call(client.packet(PacketType.FORCE_DELIVERY).int64(CoreWireClient.CONSUMER).int64(0));
        client.call(client.packet(PacketType.CLOSE_CONSUMER).int64(CoreWireClient.CONSUMER));
        client.call(client.packet(PacketType.DELETE_QUEUE).simpleString("t"));
        client.call(client.packet(PacketType.CLOSE));
        client.channel++;
        client.open(SessionMode.XA);
        client.xa(PacketType.XA_START, 'a');
        client.send("q", "three");
        client.xa(PacketType.XA_END, 'a');
        client.xa(PacketType.XA_ROLLBACK, 'a');
    }

    @Override
    protected byte[] ping() {
        return CoreWireClient.ping();
    }

    @Override
    protected boolean isError(byte type) {
        return type == PacketType.EXCEPTION || type == PacketType.DISCONNECT;
    }
}
