package io.sluicemq.crash.cluster;

import io.sluicemq.testkit.ClusterHistory;
import jakarta.jms.BytesMessage;
import jakarta.jms.Connection;
import jakarta.jms.JMSException;
import jakarta.jms.MessageConsumer;
import jakarta.jms.MessageProducer;
import jakarta.jms.Session;
import jakarta.jms.Topic;
import jakarta.jms.XAConnection;
import jakarta.jms.XASession;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.Callable;
import javax.transaction.xa.XAException;
import javax.transaction.xa.XAResource;
import javax.transaction.xa.Xid;

/**
 * A JMS client that keeps one connection, with its sessions and consumer, through all faults. With XA it also acts as
 * the transaction manager: it repeats the commit of a prepared branch, and rolls back every other branch.
 */
final class FailoverJmsClient implements HistoryClient {
    private record Branch(String id) implements Xid {
        @Override
        public int getFormatId() {
            return 1;
        }

        @Override
        public byte[] getGlobalTransactionId() {
            return id.getBytes(StandardCharsets.UTF_8);
        }

        @Override
        public byte[] getBranchQualifier() {
            return new byte[] {1};
        }
    }

    private final FailoverJmsLibrary library;
    private final Connection connection;
    private final Session transacted;
    /** Null for local transactions. */
    private final XAResource xa;

    private MessageProducer confirmingProducer;
    private MessageProducer transactedProducer;
    private Callable<MessageConsumer> subscribe;
    private MessageConsumer consumer;
    /** The incomplete branch, if any. */
    private Xid branch;

    private boolean associated;

    FailoverJmsClient(FailoverJmsLibrary library, List<Integer> ports, String queue, boolean consumes, boolean useXa)
            throws Exception {
        boolean durable = consumes && HistoryClient.isSubscription(queue);
        this.library = library;
        connection = library.connect(ports, durable ? queue : "", useXa);
        try {
            transacted = useXa
                    ? ((XAConnection) connection).createXASession()
                    : connection.createSession(true, Session.SESSION_TRANSACTED);
            xa = useXa ? ((XASession) transacted).getXAResource() : null;
            boolean legacyQpid = library == FailoverJmsLibrary.QPID_010 || library == FailoverJmsLibrary.QPID_091;
            String prefix = legacyQpid ? "BURL:" : "";
            Topic topic = transacted.createTopic(prefix + queue);
            if (consumes) {
                subscribe = () -> durable
                        ? transacted.createDurableSubscriber(topic, "history")
                        : transacted.createConsumer(transacted.createQueue(prefix + queue));
                consumer = subscribe.call();
                connection.start();
            } else {
                transactedProducer = transacted.createProducer(topic);
                // Not every library has ordinary sessions on an XA connection.
                confirmingProducer =
                        useXa ? null : connection.createSession(false, Session.AUTO_ACKNOWLEDGE).createProducer(topic);
            }
        } catch (Exception e) {
            connection.close();
            throw e;
        }
    }

    private void begin() throws XAException {
        if (xa != null && branch == null) {
            branch = new Branch(UUID.randomUUID().toString());
            associated = true;
            xa.start(branch, XAResource.TMNOFLAGS);
        }
    }

    @Override
    public void publish(byte[] body, boolean transactional) throws JMSException, XAException {
        BytesMessage message = transacted.createBytesMessage();
        message.writeBytes(body);
        if (transactional || xa != null) {
            begin();
            transactedProducer.send(message);
        } else {
            // Some libraries repeat a send that has no response.
            String header = library == FailoverJmsLibrary.HORNETQ ? "_HQ_DUPL_ID" : "_AMQ_DUPL_ID";
            message.setStringProperty(header, UUID.randomUUID().toString());
            confirmingProducer.send(message);
        }
        if (!transactional && xa != null) {
            end(XAResource.TMSUCCESS);
            xa.commit(branch, true);
            branch = null;
        }
    }

    @Override
    public Received receive() throws JMSException, XAException {
        begin();
        var message = (BytesMessage) consumer.receive(RECEIVE_MILLIS);
        if (message == null) {
            return null;
        }
        byte[] body = new byte[(int) message.getBodyLength()];
        message.readBytes(body);
        return new Received(body, message.getJMSRedelivered());
    }

    private void end(int flags) throws XAException {
        associated = false;
        xa.end(branch, flags);
    }

    @Override
    public void commit() throws JMSException, XAException, InterruptedException {
        if (xa == null) {
            transacted.commit();
            return;
        }
        end(XAResource.TMSUCCESS);
        if (xa.prepare(branch) == XAResource.XA_OK) {
            while (!commitPrepared()) {
                Thread.sleep(200);
            }
        }
        branch = null;
    }

    /** An unknown branch was committed by an earlier attempt; the history shows if it was lost instead. */
    private boolean commitPrepared() {
        try {
            xa.commit(branch, false);
            return true;
        } catch (XAException e) {
            ClusterHistory.check(!isRollback(e), "a prepared branch was rolled back", e);
            return e.errorCode == XAException.XAER_NOTA;
        } catch (RuntimeException e) {
            return false;
        }
    }

    private static boolean isRollback(XAException e) {
        return e.errorCode >= XAException.XA_RBBASE && e.errorCode <= XAException.XA_RBEND;
    }

    @Override
    public void rollback() throws Exception {
        if (xa == null) {
            transacted.rollback();
            if (library == FailoverJmsLibrary.QPID_JMS && consumer != null) {
                // After a commit that a failover interrupted, this library releases its prefetched messages to the
                // broker but also keeps them for the application.
                consumer.close();
                consumer = subscribe.call();
            }
        } else if (branch != null) {
            try {
                if (associated) {
                    end(XAResource.TMFAIL);
                }
            } catch (XAException lost) {
                // The rollback tells whether the branch still exists.
            }
            try {
                xa.rollback(branch);
            } catch (XAException e) {
                if (e.errorCode != XAException.XAER_NOTA && !isRollback(e)) {
                    throw e;
                }
            }
            branch = null;
        }
    }

    @Override
    public boolean failsOver() {
        return true;
    }

    @Override
    public void close() throws JMSException {
        connection.close();
    }
}
