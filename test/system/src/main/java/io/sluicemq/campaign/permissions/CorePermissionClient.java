package io.sluicemq.campaign.permissions;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sluicemq.campaign.permissions.PermissionModel.Violation;
import java.util.Arrays;
import java.util.List;
import java.util.regex.Pattern;
import javax.transaction.xa.XAException;
import javax.transaction.xa.XAResource;
import javax.transaction.xa.Xid;
import org.apache.activemq.artemis.api.core.ActiveMQException;
import org.apache.activemq.artemis.api.core.Message;
import org.apache.activemq.artemis.api.core.QueueConfiguration;
import org.apache.activemq.artemis.api.core.RoutingType;
import org.apache.activemq.artemis.api.core.SimpleString;
import org.apache.activemq.artemis.api.core.client.ActiveMQClient;
import org.apache.activemq.artemis.api.core.client.ClientConsumer;
import org.apache.activemq.artemis.api.core.client.ClientMessage;
import org.apache.activemq.artemis.api.core.client.ClientProducer;
import org.apache.activemq.artemis.api.core.client.ClientSession;
import org.apache.activemq.artemis.api.core.client.ClientSessionFactory;
import org.apache.activemq.artemis.api.core.client.ServerLocator;
import org.apache.activemq.artemis.core.transaction.impl.XidImpl;

/** The Core API of Artemis, with which a client chooses every name and attribute. */
final class CorePermissionClient extends PermissionClient {

    /** The branch that the victim prepares. */
    private static final Xid BRANCH = new XidImpl("branch".getBytes(UTF_8), 1, "victim".getBytes(UTF_8));

    private static final Pattern GENERATED = Pattern.compile("amq\\.gen-.*|[-\\p{XDigit}]{36}");

    private ServerLocator locator;
    private ClientSessionFactory factory;
    private ClientSession session;
    private ClientSession xa;

    CorePermissionClient(PermissionRound round, ModelUser user) {
        super("Core API", round, user);
        operations.put("create queue", () -> createQueue(round.name(), round.name(), round.random.nextInt(3) == 0,
                round.pick(List.of(RoutingType.values()))));
        operations.put("delete", () -> {
            String name = round.name();
            model.delete(user, name);
            session.deleteQueue(name);
        });
        operations.put("send", this::send);
        operations.put("receive", () -> receive(round.name()));
        operations.put("query queue", () -> {
            String name = round.name();
            if (session.queueQuery(SimpleString.of(name)).isExists()) {
                found(name);
            }
        });
        operations.put("query address", () -> {
            String address = round.name();
            for (SimpleString each : session.addressQuery(SimpleString.of(address)).getQueueNames()) {
                String name = each.toString();
                // The model does not know the generated names of the users' own subscriptions.
                boolean unknown = GENERATED.matcher(name).matches() && !round.isKnown(name);
                check(unknown || (name.equals(address) ? model.mayFind(user, name) : model.mayList(user, name)),
                        Violation.LIST, "listed '" + name + "' as a queue of '" + address + "'");
            }
        });
        operations.put("XA recovery", () -> {
            check(!Arrays.asList(xa.recover(XAResource.TMSTARTRSCAN)).contains(BRANCH), Violation.LIST,
                    "recovered another user's branch");
            try {
                xa.commit(BRANCH, false);
            } catch (XAException e) {
                return;
            }
            check(false, Violation.WRITE, "committed another user's branch");
        });
    }

    @Override
    void connect() throws Exception {
        if (locator == null) {
            locator = ActiveMQClient.createServerLocator("tcp://" + PermissionRound.HOST + ":" + round.port())
                    .setBlockOnNonDurableSend(true);
        }
        if (session == null || session.isClosed()) {
            factory = locator.createSessionFactory();
            session = factory.createSession(user.name(), PermissionRound.PASSWORD, false, true, true, true, 0).start();
            xa = factory.createSession(user.name(), PermissionRound.PASSWORD, true, false, false, false, 0);
        }
    }

    void prepareBranch(String queue) throws Exception {
        xa.start(BRANCH, XAResource.TMNOFLAGS);
        ClientMessage message = xa.createMessage(Message.TEXT_TYPE, true);
        message.setRoutingType(RoutingType.ANYCAST);
        message.getBodyBuffer().writeNullableSimpleString(SimpleString.of(model.send(user, List.of())));
        xa.createProducer(queue).send(message);
        xa.end(BRANCH, XAResource.TMSUCCESS);
        xa.prepare(BRANCH);
    }

    void createQueue(String address, String name, boolean temporary, RoutingType type) throws ActiveMQException {
        String topic = address.split("::")[0];
        // The client replaces the name with the queue of a fully qualified address.
        String sent = QueueConfiguration.of(name).setAddress(address).getName().toString();
        String queue = sent.substring(sent.contains("::") ? sent.indexOf("::") + 2 : 0);
        boolean allowed;
        if (topic.equals(queue) && (temporary || type == RoutingType.ANYCAST)) {
            allowed = user.configures(queue) || round.isTemporary(queue);
        } else if (temporary) {
            String subscription = "temporary-subscription:" + queue;
            model.mayDisappear(subscription);
            allowed = model.subscribe(user, topic, subscription, false);
        } else {
            allowed = model.declareAddressQueue(user, topic, queue);
        }
        session.createQueue(QueueConfiguration.of(name).setAddress(address).setRoutingType(type)
                .setTemporary(temporary).setDurable(!temporary).setAutoCreated(round.random.nextBoolean()));
        check(allowed, Violation.CONFIGURE, "created the " + type + " queue '" + name + "' of '" + address + "'");
    }

    private void send() throws ActiveMQException {
        String address = round.name();
        ClientMessage message = session.createMessage(Message.TEXT_TYPE, false);
        message.getBodyBuffer().writeNullableSimpleString(SimpleString.of(model.send(user, List.of(address))));
        message.setRoutingType(round.pick(Arrays.asList(RoutingType.ANYCAST, RoutingType.MULTICAST, null)));
        round.forgedHeaders().forEach(message::putObjectProperty);
        try (ClientProducer producer = session.createProducer()) {
            producer.send(address, message);
        }
    }

    private void receive(String queue) throws ActiveMQException {
        try (ClientConsumer consumer = session.createConsumer(queue)) {
            for (int i = 0; i < BATCH && consumer.receiveImmediate() instanceof ClientMessage message; i++) {
                round.received(user, queue, bodyOf(message), message.getValidatedUserID());
            }
        }
    }

    /** MQTT clients send bytes, and the others send text. */
    private static String bodyOf(ClientMessage message) {
        if (message.getType() == Message.TEXT_TYPE) {
            return message.getBodyBuffer().readNullableSimpleString().toString();
        }
        byte[] bytes = new byte[message.getBodySize()];
        message.getBodyBuffer().readBytes(bytes);
        return new String(bytes, UTF_8);
    }

    @Override
    void close() {
        factory.close();
        locator.close();
    }
}
