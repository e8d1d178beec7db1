package io.sluicemq.interop.slow;

import jakarta.jms.Connection;
import jakarta.jms.MessageConsumer;
import jakarta.jms.MessageProducer;
import jakarta.jms.Session;
import java.net.URI;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.apache.qpid.jms.JmsConnection;
import org.apache.qpid.jms.JmsConnectionListener;
import org.apache.qpid.jms.message.JmsInboundMessageDispatch;

/** Records why the broker closed a Qpid JMS connection's consumers. Called on the client's threads. */
final class ConsumerCloseRecorder implements JmsConnectionListener {

    private final BlockingQueue<Throwable> causes = new LinkedBlockingQueue<>();

    private ConsumerCloseRecorder() {}

    /** Starts recording. */
    static BlockingQueue<Throwable> of(Connection connection) {
        ConsumerCloseRecorder listener = new ConsumerCloseRecorder();
        ((JmsConnection) connection).addConnectionListener(listener);
        return listener.causes;
    }

    @Override
    public void onConsumerClosed(MessageConsumer consumer, Throwable cause) {
        causes.add(cause);
    }

    @Override
    public void onConnectionEstablished(URI remote) {}

    @Override
    public void onConnectionFailure(Throwable error) {}

    @Override
    public void onConnectionInterrupted(URI remote) {}

    @Override
    public void onConnectionRestored(URI remote) {}

    @Override
    public void onInboundMessage(JmsInboundMessageDispatch envelope) {}

    @Override
    public void onSessionClosed(Session session, Throwable cause) {}

    @Override
    public void onProducerClosed(MessageProducer producer, Throwable cause) {}
}
