package io.sluicemq.interop.contract;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.session.XaId;
import io.sluicemq.testkit.TestDeadline;
import jakarta.jms.JMSException;
import jakarta.jms.MessageConsumer;
import jakarta.jms.TextMessage;
import jakarta.jms.XAConnection;
import jakarta.jms.XASession;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.stream.Stream;
import javax.transaction.xa.XAException;
import javax.transaction.xa.XAResource;
import javax.transaction.xa.Xid;

/** A started XA connection with one session. */
public final class XaWorker implements AutoCloseable {

    private record TestXid(XaId id) implements Xid {
        @Override
        public int getFormatId() {
            return id.format();
        }

        @Override
        public byte[] getGlobalTransactionId() {
            return id.globalId();
        }

        @Override
        public byte[] getBranchQualifier() {
            return id.branchQualifier();
        }
    }

    public final XAResource resource;

    private final XAConnection connection;
    private final XASession session;
    private final Map<String, MessageConsumer> consumers = new HashMap<>();

    XaWorker(XAConnection connection) throws JMSException {
        this.connection = connection;
        session = connection.createXASession();
        resource = session.getXAResource();
        connection.start();
    }

    private static XaId idOf(Xid xid) {
        return XaId.of(xid.getFormatId(), xid.getGlobalTransactionId(), xid.getBranchQualifier());
    }

    public static String textOf(Xid xid) {
        return idOf(xid).toString();
    }

    public Xid begin() throws XAException {
        Xid xid = new TestXid(new XaId(7, UUID.randomUUID().toString().replace("-", ""), "01"));
        resource.start(xid, XAResource.TMNOFLAGS);
        return xid;
    }

    public void end(Xid xid) throws XAException {
        resource.end(xid, XAResource.TMSUCCESS);
    }

    public void prepare(Xid xid) throws XAException {
        end(xid);
        assertThat(resource.prepare(xid)).isEqualTo(XAResource.XA_OK);
    }

    public void send(String queue, String text) throws JMSException {
        session.createProducer(session.createQueue(queue)).send(session.createTextMessage(text));
    }

    public TextMessage receive(String queue, String expected) throws JMSException {
        if (!consumers.containsKey(queue)) {
            consumers.put(queue, session.createConsumer(session.createQueue(queue)));
        }
        TextMessage message = (TextMessage) consumers.get(queue).receive(TestDeadline.MILLIS);
        assertThat(message).as("message '%s'", expected).isNotNull();
        assertThat(message.getText()).isEqualTo(expected);
        return message;
    }

    public List<Xid> inDoubt() throws XAException {
        return Stream.of(resource.recover(XAResource.TMSTARTRSCAN)).<Xid>map(xid -> new TestXid(idOf(xid))).toList();
    }

    @Override
    public void close() throws JMSException {
        connection.close();
    }

    /** Closes a connection whose broker was killed. */
    public void abandon() {
        try {
            close();
        } catch (JMSException | RuntimeException expected) {
            // The clients report the lost connection in different ways.
        }
    }
}
