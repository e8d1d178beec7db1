package io.sluicemq.protocol.artemis.message;

import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.PortableMessage;
import io.sluicemq.api.message.PortableMessage.Property;
import io.sluicemq.api.value.FieldValueConverter;
import io.sluicemq.protocol.artemis.codec.MalformedPacketException;
import io.sluicemq.protocol.artemis.codec.PacketReader;
import io.sluicemq.protocol.common.address.JmsDestination;
import io.sluicemq.protocol.common.conversion.BodyDecoder;
import io.sluicemq.protocol.common.conversion.BodyEncoder;
import io.sluicemq.protocol.common.jms.JmsMessageFormat;
import io.sluicemq.protocol.common.jms.JmsRules;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Reads messages whose header is a {@link CoreHeader}. */
public final class CoreMessageFormat extends JmsMessageFormat<CoreHeader> {
    public static final CoreMessageFormat INSTANCE = new CoreMessageFormat();

    private CoreMessageFormat() {}

    @Override
    public String name() {
        return "core";
    }

    @Override
    public byte[] annotate(byte[] header, Map<String, @Nullable Object> annotations) {
        CoreHeader stored = view(header);
        Map<String, @Nullable Object> properties = stored.properties();
        properties.putAll(annotations);
        return stored.with(stored.expiration(), properties).bytes();
    }

    @Override
    public boolean isValidHeader(byte[] header) {
        try {
            return CoreHeader.read(new PacketReader(header), CoreDialect.ARTEMIS).bytes().length == header.length;
        } catch (MalformedPacketException e) {
            return false;
        }
    }

    @Override
    public Map<String, @Nullable Object> headers(Message message) {
        Map<String, @Nullable Object> headers = new LinkedHashMap<>();
        new CoreHeader(message.header())
                .properties()
                .forEach((name, value) -> headers.put(name, FieldValueConverter.toField(value, 1)));
        return headers;
    }

    @Override
    protected CoreHeader view(byte[] header) {
        return new CoreHeader(header);
    }

    @Override
    protected @Nullable Object field(CoreHeader header, Property property) {
        return switch (property) {
            case MESSAGE_ID -> header.jmsMessageId();
            case USER_ID -> JmsRules.userId(header.property(JmsRules.VALIDATED_USER, JmsRules.USER_ID));
            case REPLY_TO -> CoreConverter.replyTo(header) instanceof JmsDestination to ? to.name() : null;
            case EXPIRY_TIME -> JmsRules.time(header.expiration());
            case CREATION_TIME -> JmsRules.time(header.timestamp());
            case GROUP_ID -> header.group();
            case GROUP_SEQUENCE ->
                JmsRules.groupSequence(header.property(CoreHeader.GROUP_SEQUENCE, JmsRules.GROUP_SEQUENCE));
            case CORRELATION_ID -> CoreConverter.correlationId(header);
            case SUBJECT, CONTENT_TYPE, CONTENT_ENCODING, REPLY_TO_GROUP_ID ->
                CoreConverter.namedProperty(header, property);
            case TO -> null;
        };
    }

    @Override
    protected Integer priority(CoreHeader header) {
        return header.priority();
    }

    @Override
    protected @Nullable Object applicationHeader(CoreHeader header, String name) {
        return header.property(name);
    }

    @Override
    protected Map<String, @Nullable Object> allApplicationHeaders(CoreHeader header) {
        return header.properties();
    }

    @Override
    protected PortableMessage convert(Message message, CoreHeader header, Map<Property, Object> properties) {
        return CoreConverter.toPortable(message, header, properties);
    }

    @Override
    public int compressedFrom(Message message) {
        return view(message.header()).isCompressed() ? 0 : -1;
    }

    @Override
    public List<BodyDecoder> decoders(Message message) {
        return CoreBodyCodec.decoders(message);
    }

    @Override
    public List<BodyEncoder> encoders(PortableMessage sample) {
        return CoreBodyCodec.encoders(sample);
    }
}
