package io.sluicemq.interop.contract;

import io.sluicemq.interop.contract.ContractDestination.Kind;
import jakarta.jms.Connection;
import jakarta.jms.Destination;
import jakarta.jms.JMSException;
import jakarta.jms.Message;
import jakarta.jms.MessageConsumer;
import jakarta.jms.MessageProducer;
import jakarta.jms.Session;
import jakarta.jms.TextMessage;
import jakarta.jms.Topic;
import java.util.Enumeration;
import java.util.HashMap;
import java.util.Map;

/** A session of any JMS client. Tests of JMS-only features also use the underlying session. */
final class JmsContractSession implements ContractSession {

    final Session jms;

    private final AckMode mode;
    private final Map<String, MessageProducer> producers = new HashMap<>();

    JmsContractSession(Connection connection, AckMode mode) throws JMSException {
        this.mode = mode;
        jms = connection.createSession(mode == AckMode.TRANSACTED, switch (mode) {
            case AUTO -> Session.AUTO_ACKNOWLEDGE;
            case DUPS_OK -> Session.DUPS_OK_ACKNOWLEDGE;
            case CLIENT -> Session.CLIENT_ACKNOWLEDGE;
            case TRANSACTED -> Session.SESSION_TRANSACTED;
        });
    }

    Destination resolve(ContractDestination destination) throws JMSException {
        if (destination.handle() != null) {
            return destination.handle();
        }
        String name = destination.name();
        return destination.kind() == Kind.QUEUE ? jms.createQueue(name) : jms.createTopic(name);
    }

    MessageProducer producer(ContractDestination destination) throws JMSException {
        String key = destination.kind() + " " + destination.name();
        if (!producers.containsKey(key)) {
            producers.put(key, jms.createProducer(resolve(destination)));
        }
        return producers.get(key);
    }

    @Override
    public void send(ContractDestination destination, ContractMessage content) throws JMSException {
        Message message = jms.createTextMessage(content.text());
        for (Map.Entry<String, Object> property : content.properties().entrySet()) {
            message.setObjectProperty(property.getKey(), property.getValue());
        }
        if (content.correlationId() != null) {
            message.setJMSCorrelationID(content.correlationId());
        }
        if (content.replyTo() != null) {
            message.setJMSReplyTo(resolve(content.replyTo()));
        }
        producer(destination).send(message);
    }

    @Override
    public Receiver consume(ContractDestination destination) throws JMSException {
        return new JmsReceiver(jms.createConsumer(resolve(destination)));
    }

    Receiver consume(ContractDestination destination, String selector, boolean noLocal) throws JMSException {
        return new JmsReceiver(jms.createConsumer(resolve(destination), selector, noLocal));
    }

    @Override
    public Receiver subscribeDurably(ContractDestination topic, String name) throws JMSException {
        return subscribeDurably(topic, name, null);
    }

    Receiver subscribeDurably(ContractDestination topic, String name, String selector) throws JMSException {
        return new JmsReceiver(jms.createDurableSubscriber((Topic) resolve(topic), name, selector, false));
    }

    @Override
    public void unsubscribe(String name) throws JMSException {
        jms.unsubscribe(name);
    }

    @Override
    public ContractDestination temporaryQueue() throws JMSException {
        return ContractDestination.of(jms.createTemporaryQueue());
    }

    @Override
    public void commit() throws JMSException {
        jms.commit();
    }

    @Override
    public void rollback() throws JMSException {
        if (mode == AckMode.TRANSACTED) {
            jms.rollback();
        } else {
            jms.recover();
        }
    }

    @Override
    public void close() throws JMSException {
        jms.close();
    }

    private final class JmsReceiver implements Receiver {

        private final MessageConsumer consumer;
        private Message last;

        JmsReceiver(MessageConsumer consumer) {
            this.consumer = consumer;
        }

        @Override
        public ContractMessage poll(long timeoutMillis) throws JMSException {
            Message message = consumer.receive(timeoutMillis);
            if (message == null) {
                return null;
            }
            last = message;
            Map<String, Object> properties = new HashMap<>();
            for (Enumeration<?> names = message.getPropertyNames(); names.hasMoreElements();) {
                String name = (String) names.nextElement();
                // The Core clients return the delivery count as a string from getObjectProperty.
                boolean count = name.equals("JMSXDeliveryCount");
                properties.put(name, count ? (Object) message.getIntProperty(name) : message.getObjectProperty(name));
            }
            return new ContractMessage(
                    ((TextMessage) message).getText(),
                    properties,
                    message.getJMSCorrelationID(),
                    ContractDestination.of(message.getJMSReplyTo()),
                    message.getJMSRedelivered());
        }

        @Override
        public void settle() throws JMSException {
            switch (mode) {
                case CLIENT -> last.acknowledge();
                case TRANSACTED -> jms.commit();
                case AUTO, DUPS_OK -> {}
            }
        }

        @Override
        public void close() throws JMSException {
            consumer.close();
        }
    }
}
