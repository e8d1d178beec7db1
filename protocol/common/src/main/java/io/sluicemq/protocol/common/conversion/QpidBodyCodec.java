package io.sluicemq.protocol.common.conversion;

import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.PortableMessage;
import io.sluicemq.api.message.PortableMessage.Body;
import io.sluicemq.api.message.PortableMessage.Property;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** Converts large bodies of AMQP 0-8 to 0-10 as {@link QpidBodyConverter} converts small ones. */
public final class QpidBodyCodec {

    private QpidBodyCodec() {}

    /** See {@link BodyCodec#decoders}. */
    public static List<BodyDecoder> decoders(Message message) {
        List<BodyDecoder> decoders = new ArrayList<>();
        PortableMessage malformed = message.format().toPortable(message.withBody(new byte[1]));
        String type = malformed.body() instanceof Body.Data ? malformed.text(Property.CONTENT_TYPE) : null;
        switch (type) {
            case QpidBodyConverter.QPID_MAP -> decoders.add(new QpidMapListCodec.Decoder(true));
            case QpidBodyConverter.QPID_LIST -> decoders.add(new QpidMapListCodec.Decoder(false));
            case QpidBodyConverter.JMS_MAP -> decoders.add(new QpidJmsBodyCodec.Decoder(true));
            case QpidBodyConverter.JMS_STREAM -> decoders.add(new QpidJmsBodyCodec.Decoder(false));
            case null, default -> { /* bytes */ }
        }
        decoders.add(BodyDecoder.verbatim(0, new byte[1]));
        return decoders;
    }

    /** See {@link BodyCodec#encoders}. */
    public static List<BodyEncoder> encoders(PortableMessage sample) {
        return switch (sample.body()) {
            case Body.Fields map when QpidBodyConverter.isAbsent(map.encoded()) -> {
                // Only a map that amqp/map cannot hold has the content type jms/map-message.
                Body inexact = new Body.Fields(Map.of(0, 0), map.encoded());
                yield List.of(new QpidMapListCodec.Encoder(map), new QpidJmsBodyCodec.Encoder(inexact, true, false),
                        new QpidJmsBodyCodec.Encoder(inexact, true, true));
            }
            case Body.Fields map -> List.of(new QpidMapListCodec.Encoder(map));
            case Body.Elements list when QpidBodyConverter.isAbsent(list.encoded()) ->
                List.of(new QpidJmsBodyCodec.Encoder(list, true, false),
                        new QpidJmsBodyCodec.Encoder(list, true, true));
            case Body.Elements list -> List.of(new QpidJmsBodyCodec.Encoder(list, false, false));
            case Body.Encoded _ -> List.of(new BodyEncoder(BodyEncoder.OPAQUE));
            case Body bytes -> List.of(new BodyEncoder(bytes));
        };
    }
}
