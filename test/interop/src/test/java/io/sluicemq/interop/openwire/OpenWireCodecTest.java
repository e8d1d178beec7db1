package io.sluicemq.interop.openwire;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sluicemq.api.auth.UserAccess;
import io.sluicemq.api.auth.UserPrincipal;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageFormat;
import io.sluicemq.api.message.PortableMessage;
import io.sluicemq.api.message.PortableMessage.Body;
import io.sluicemq.api.session.XaId;
import io.sluicemq.api.value.Binary;
import io.sluicemq.api.value.CodePoint;
import io.sluicemq.protocol.common.address.JmsDestination;
import io.sluicemq.protocol.openwire.codec.OpenWireCommand.AddConsumer;
import io.sluicemq.protocol.openwire.codec.OpenWireCommand.ControlTransaction;
import io.sluicemq.protocol.openwire.codec.OpenWireCommand.SessionMemberId;
import io.sluicemq.protocol.openwire.codec.OpenWireCommand.TransactionStep;
import io.sluicemq.protocol.openwire.codec.OpenWireCommand.XaKey;
import io.sluicemq.protocol.openwire.codec.OpenWireDecoder;
import io.sluicemq.protocol.openwire.codec.OpenWireFrames;
import io.sluicemq.protocol.openwire.codec.OpenWireHeader;
import io.sluicemq.protocol.openwire.codec.OpenWireWriter;
import io.sluicemq.protocol.openwire.message.OpenWireMessageFormat;
import java.io.ByteArrayInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import org.apache.activemq.command.ActiveMQBytesMessage;
import org.apache.activemq.command.ActiveMQMapMessage;
import org.apache.activemq.command.ActiveMQMessage;
import org.apache.activemq.command.ActiveMQQueue;
import org.apache.activemq.command.ActiveMQStreamMessage;
import org.apache.activemq.command.ConsumerId;
import org.apache.activemq.command.ConsumerInfo;
import org.apache.activemq.command.DataArrayResponse;
import org.apache.activemq.command.ExceptionResponse;
import org.apache.activemq.command.MessageId;
import org.apache.activemq.command.TransactionInfo;
import org.apache.activemq.command.XATransactionId;
import org.apache.activemq.openwire.OpenWireFormat;
import org.apache.activemq.util.ByteSequence;
import org.junit.jupiter.api.Test;

/** Compares the broker's codec with the client's, in both directions. */
class OpenWireCodecTest {
    private static final Map<String, Object> VALUES = Map.of(
            "boolean", true, "byte", (byte) -1, "short", (short) -2, "int", -3, "long", Long.MIN_VALUE,
            "float", 1.5f, "double", -2.5, "né", "\0é€😀", "big", "€".repeat(30_000), "nested",
            List.of(Map.of("a", 1)));

    private final OpenWireFormat client = new OpenWireFormat(OpenWireFrames.VERSION);

    private byte[] marshal(Object command) throws IOException {
        ByteSequence frame = client.marshal(command);
        return Arrays.copyOfRange(frame.data, frame.offset + Integer.BYTES, frame.offset + frame.length);
    }

    private Object unmarshal(OpenWireFrames.Frame frame) throws IOException {
        OpenWireWriter out = new OpenWireWriter();
        frame.writeTo(out.out());
        DataInputStream in = new DataInputStream(new ByteArrayInputStream(out.toBytes()));
        Object command = client.unmarshal(in);
        assertThat(in.available()).as("unread bytes").isZero();
        return command;
    }

    private static <M extends ActiveMQMessage> M addressed(M message) {
        message.setMessageId(new MessageId("ID:c:2:3:4"));
        message.setProducerId(message.getMessageId().getProducerId());
        message.setDestination(new ActiveMQQueue("q"));
        return message;
    }

    @Test
    void shouldExchangeEveryValueType() throws Exception {
        ActiveMQMessage message = addressed(new ActiveMQMessage());
        for (Map.Entry<String, Object> value : VALUES.entrySet()) {
            message.setProperty(value.getKey(), value.getValue());
        }
        OpenWireHeader header = new OpenWireHeader(marshal(message));
        header.validate();

        assertThat(header.properties()).isEqualTo(VALUES);
        assertThat(header.messageId()).isEqualTo("ID:c:2:3:4");
        VALUES.forEach((name, value) -> assertThat(header.property(name)).isEqualTo(value));
        var copy = (ActiveMQMessage) unmarshal(out -> out.raw(header.withProperties(VALUES).bytes()));
        var reference = (ActiveMQMessage) unmarshal(out -> out.raw(header.bytes()));
        for (String name : VALUES.keySet()) {
            assertThat(copy.getProperty(name)).isEqualTo(reference.getProperty(name));
        }
    }

    @Test
    void shouldRemoveAnotherUserFromTheFieldAndTheProperty() throws Exception {
        ActiveMQMessage message = addressed(new ActiveMQMessage());
        message.setUserID("ann");
        message.setProperty("##MSXUserID", "ann");
        message.setProperty("kept", 1);
        // The client decodes this overlong sequence as "J".
        byte[] frame = new String(marshal(message), ISO_8859_1).replace("##", "\u00C1\u008A").getBytes(ISO_8859_1);
        OpenWireHeader header = new OpenWireHeader(frame);
        header.validate();

        OpenWireHeader own = header.withoutOtherUsers(UserPrincipal.named("ann", UserAccess.ALL));
        OpenWireHeader forged = header.withoutOtherUsers(UserPrincipal.named("bob", UserAccess.ALL));

        assertThat(own.userId()).isEqualTo("ann");
        assertThat(own.properties()).isEqualTo(Map.of("JMSXUserID", "ann", "kept", 1));
        var received = (ActiveMQMessage) unmarshal(out -> out.raw(forged.bytes()));
        assertThat(received.getStringProperty("JMSXUserID")).isNull();
        assertThat(received.getProperties()).isEqualTo(Map.of("kept", 1));
    }

    @Test
    void shouldDecodeAConsumer() throws Exception {
        ConsumerInfo info = new ConsumerInfo(new ConsumerId("c:2:3"));
        info.setDestination(new ActiveMQQueue("q"));
        info.setPrefetchSize(7);
        info.setSelector("a = 1");
        info.setSubscriptionName("s");
        info.setExclusive(true);
        info.setPriority((byte) -5);

        assertThat(OpenWireDecoder.decode(marshal(info), false, false).command()).isEqualTo(new AddConsumer(
                new SessionMemberId(2, 3), false, new JmsDestination("q", false, false), 7, 0, "a = 1", "s", false,
                true, -5, false));
    }

    @Test
    void shouldExchangeBranchIds() throws Exception {
        XaId xid = XaId.parse("7-0102-03");

        var response = (DataArrayResponse) unmarshal(OpenWireFrames.branchesResponse(1, List.of(xid)));
        var info = new TransactionInfo(null, (XATransactionId) response.getData()[0], TransactionInfo.FORGET);

        assertThat(OpenWireDecoder.decode(marshal(info), false, false).command())
                .isEqualTo(new ControlTransaction(new XaKey(xid), TransactionStep.FORGET));
    }

    @Test
    void shouldWriteFramesThatTheClientEncodesIdentically() throws Exception {
        byte[] consumer = new OpenWireWriter().consumerId("c", new SessionMemberId(1, 2)).toBytes();
        JmsDestination topic = new JmsDestination("c:1", true, true);
        for (OpenWireFrames.Frame frame : List.of(
                OpenWireFrames.wireFormat("1", 1),
                OpenWireFrames.brokerInfo("b"),
                OpenWireFrames.keepAlive(),
                OpenWireFrames.response(1),
                OpenWireFrames.integerResponse(1, 2),
                OpenWireFrames.exceptionResponse(1, "java.lang.SecurityException", "é"),
                OpenWireFrames.connectionError("jakarta.jms.JMSException", "text"),
                OpenWireFrames.producerAck(new OpenWireWriter().producerId("c", new SessionMemberId(1, 2)).toBytes(),
                        3),
                OpenWireFrames.closeConsumer(consumer),
                OpenWireFrames.emptyDispatch(consumer),
                OpenWireFrames.advisory(consumer, topic, 1, 2, topic, true, false))) {
            OpenWireWriter out = new OpenWireWriter();
            frame.writeFields(out);
            assertThat(marshal(unmarshal(frame))).isEqualTo(out.toBytes());
        }
    }

    @Test
    void shouldRejectTruncatedHeadersAndEmbeddedCommands() throws Exception {
        ActiveMQMessage message = addressed(new ActiveMQMessage());
        message.setProperty("name", "value");
        byte[] header = marshal(message);
        for (int length = 0; length <= header.length + 1; length++) {
            assertThat(OpenWireMessageFormat.INSTANCE.isValidHeader(Arrays.copyOf(header, length)))
                    .isEqualTo(length == header.length);
        }

        message.setDataStructure(new ExceptionResponse(new IOException()));

        assertThatThrownBy(new OpenWireHeader(marshal(message))::validate).hasMessageContaining("embedded commands");
    }

    private PortableMessage compressed(ActiveMQMessage message) throws IOException {
        message.compress();
        byte[] frame = marshal(addressed(message));
        int at = new OpenWireHeader(frame).contentAt();
        int end = at + Integer.BYTES + message.getContent().length;
        byte[] header = new OpenWireWriter().raw(frame, 0, at).raw(frame, end, frame.length).toBytes();
        byte[] body = Arrays.copyOfRange(frame, at + Integer.BYTES, end);
        assertThat(new OpenWireHeader(header).isCompressed()).isTrue();
        MessageFormat format = OpenWireMessageFormat.INSTANCE;
        return format.toPortable(new Message(format, "", "q", List.of(), header, body, false, 4, Message.NO_TTL, null));
    }

    @Test
    void shouldInflateBodiesUpToTheLimit() throws Exception {
        ActiveMQMapMessage map = new ActiveMQMapMessage();
        map.setChar("c", 'x');
        ActiveMQStreamMessage stream = new ActiveMQStreamMessage();
        stream.writeBytes(new byte[] {1});
        ActiveMQBytesMessage bytes = new ActiveMQBytesMessage();
        bytes.writeShort((short) 7);
        ActiveMQBytesMessage bomb = new ActiveMQBytesMessage();
        bomb.writeBytes(new byte[(16 << 20) + 1]);

        assertThat(((Body.Fields) compressed(map).body()).fields()).isEqualTo(Map.of("c", new CodePoint('x')));
        assertThat(((Body.Elements) compressed(stream).body()).elements())
                .isEqualTo(List.of(new Binary(new byte[] {1})));
        Body.Data data = (Body.Data) compressed(bytes).body();
        assertThat(Arrays.copyOf(data.bytes(), data.length())).containsExactly(0, 7);
        assertThat(compressed(bomb).headers()).containsKey("x-conversion-error");
    }
}
