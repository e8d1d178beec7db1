package io.sluicemq.protocol.amqp10.message;

import io.sluicemq.api.message.DeadLetterEvent;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageFormat;
import io.sluicemq.api.message.PortableMessage;
import java.util.List;
import java.util.Map;

/**
 * Reads stored AMQP 1.0 messages that {@link Amqp10MessageParser} has validated. The header array holds the sections before
 * the body, except delivery-annotations; the body array holds the rest. Stateless.
 */
public final class Amqp10MessageFormat implements MessageFormat {

    public static final Amqp10MessageFormat INSTANCE = new Amqp10MessageFormat();

    private Amqp10MessageFormat() {}

    @Override
    public String name() {
        return "amqp-1-0";
    }

    @Override
    public Map<String, Object> headers(Message message) {
        int map = EncodedValueReader.findSection(message.header(), MessageSectionCode.APPLICATION_PROPERTIES);
        return map < 0 ? Map.of() : Amqp10ValueDecoder.decodeMap(message.header(), map);
    }

    @Override
    public List<DeadLetterEvent> senderSuppliedDeaths(Message message) {
        byte[] header = message.header();
        return DeadLetterAnnotations.read(header,
                EncodedValueReader.findSection(header, MessageSectionCode.MESSAGE_ANNOTATIONS));
    }

    @Override
    public String originalExpiration(Message message) {
        byte[] header = message.header();
        int list = EncodedValueReader.findSection(header, MessageSectionCode.HEADER);
        int at = list < 0 ? -1 : EncodedValueReader.field(header, list, MessageSectionCode.TTL);
        return at < 0 ? null : Long.toString(EncodedValueReader.integer(header, at));
    }

    @Override
    public String group(Message message) {
        byte[] header = message.header();
        int list = EncodedValueReader.findSection(header, MessageSectionCode.PROPERTIES);
        int at = list < 0 ? -1 : EncodedValueReader.field(header, list, MessageSectionCode.GROUP_ID);
        return at < 0 ? null : EncodedValueReader.text(header, at);
    }

    @Override
    public Object selectorValue(Message message, String identifier) {
        return Amqp10SelectorFields.get(message, identifier);
    }

    @Override
    public PortableMessage toPortable(Message message) {
        return Amqp10ToPortableConverter.convert(message);
    }
}
