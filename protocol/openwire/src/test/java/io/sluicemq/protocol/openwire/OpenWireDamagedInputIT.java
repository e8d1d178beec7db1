package io.sluicemq.protocol.openwire;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.protocol.common.DamagedInputContract;
import io.sluicemq.protocol.common.InMemoryBroker.Connection;
import io.sluicemq.protocol.common.ProtocolProvider;
import io.sluicemq.protocol.common.address.JmsDestination;
import io.sluicemq.protocol.openwire.codec.OpenWireCommand.AckType;
import io.sluicemq.protocol.openwire.codec.OpenWireCommand.TransactionStep;
import io.sluicemq.protocol.openwire.codec.OpenWireType;
import io.sluicemq.protocol.openwire.codec.OpenWireWriter;
import io.sluicemq.protocol.openwire.codec.PrimitiveCodec;
import java.util.Map;
import org.junit.jupiter.api.Tag;

@Tag("full")
class OpenWireDamagedInputIT extends DamagedInputContract {
    @Override
    protected ProtocolProvider provider() {
        return new OpenWireProvider();
    }

    @Override
    protected byte[] preamble() {
        return new byte[0];
    }

    /** Uses a failover client, whose acknowledgements stay valid although each replay has other delivery IDs. */
    @Override
    protected void converse(Connection connection) {
        OpenWireTestClient client = new OpenWireTestClient(connection).open("client", true);
        client.addSession();
        client.addProducer(4096);
        client.call(client.command(OpenWireType.DESTINATION_INFO).bool(false)
                .destination(new JmsDestination("c:1", false, true)).int8(0));
        client.consume("q", 10);
        client.send("q", "one", "bob", PrimitiveCodec.encodeMap(Map.of("JMSXUserID", "bob")));
        client.begin(OpenWireTestClient.local(1));
        client.send("q", "two");
        client.acknowledge(AckType.STANDARD, 0, 0);
        client.step(TransactionStep.COMMIT_ONE_PHASE);
        assertThat(client.bodies()).containsExactly("one", "two");
        client.begin(OpenWireTestClient.xa("a"));
        client.acknowledge(AckType.INDIVIDUAL, 1, 1);
        client.step(TransactionStep.END);
        client.step(TransactionStep.ROLLBACK);
        client.pull(-1);
        client.removeConsumer();
        client.removeSession();
    }

    @Override
    protected byte[] ping() {
        return OpenWireTestClient.frame(new OpenWireWriter().int8(OpenWireType.KEEP_ALIVE_INFO).int32(0).bool(true));
    }

    @Override
    protected boolean isError(byte type) {
        return type == OpenWireType.EXCEPTION_RESPONSE || type == OpenWireType.CONNECTION_ERROR;
    }
}
