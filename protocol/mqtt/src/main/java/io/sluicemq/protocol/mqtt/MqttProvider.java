package io.sluicemq.protocol.mqtt;

import io.netty.buffer.ByteBuf;
import io.sluicemq.api.message.MessageFormat;
import io.sluicemq.api.transport.Protocol;
import io.sluicemq.api.transport.ProtocolEngine;
import io.sluicemq.api.transport.TransportConnection;
import io.sluicemq.protocol.common.ProtocolContext;
import io.sluicemq.protocol.common.ProtocolProvider;
import java.lang.management.ManagementFactory;
import java.util.function.LongSupplier;

/** Registers MQTT 3.1, 3.1.1 and 5. */
public record MqttProvider(MqttOptions options, LongSupplier uptimeSeconds) implements ProtocolProvider {
    /** Reports the uptime of the process. */
    public MqttProvider(MqttOptions options) {
        this(options, () -> ManagementFactory.getRuntimeMXBean().getUptime() / 1000);
    }

    @Override
    public MessageFormat format() {
        return MqttMessageFormat.INSTANCE;
    }

    @Override
    public Protocol create(ProtocolContext context) {
        return new MqttProtocol(context, options, uptimeSeconds);
    }

    private record MqttProtocol(ProtocolContext context, MqttOptions options, LongSupplier uptimeSeconds)
            implements Protocol {
        @Override
        public String name() {
            return "MQTT";
        }

        /** Matches CONNECT, a length of one to four bytes, and the start of {@code MQTT} or {@code MQIsdp}. */
        @Override
        public Match match(ByteBuf first) {
            int start = first.readerIndex();
            if (first.isReadable() && first.getByte(start) != Packet.CONNECT << 4) {
                return Match.NO;
            }
            int last = start + 1;
            while (last < Math.min(first.writerIndex(), start + 4) && first.getByte(last) < 0) {
                last++;
            }
            if (last + 4 >= first.writerIndex()) {
                return Match.NEED_MORE;
            }
            return first.getByte(last + 3) == 'M' && first.getByte(last + 4) == 'Q' ? Match.YES : Match.NO;
        }

        @Override
        public ProtocolEngine open(TransportConnection transport) {
            return new MqttConnection(transport, context, options, uptimeSeconds);
        }
    }
}
