package io.sluicemq.peers;

import io.sluicemq.peers.JmsProgram.Action;
import io.sluicemq.peers.JmsProgram.Mode;
import io.sluicemq.peers.JmsProgram.Step;
import io.sluicemq.peers.JmsProgram.Target;
import io.sluicemq.peers.JmsProgram.Trait;
import jakarta.jms.Connection;
import jakarta.jms.DeliveryMode;
import jakarta.jms.Destination;
import jakarta.jms.JMSException;
import jakarta.jms.Message;
import jakarta.jms.MessageConsumer;
import jakarta.jms.MessageProducer;
import jakarta.jms.Queue;
import jakarta.jms.QueueBrowser;
import jakarta.jms.Session;
import jakarta.jms.TextMessage;
import jakarta.jms.Topic;
import jakarta.jms.XAConnection;
import jakarta.jms.XASession;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.Enumeration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.TimeoutException;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.transaction.xa.XAException;
import javax.transaction.xa.XAResource;
import javax.transaction.xa.Xid;

/**
 * Runs a {@link JmsProgram} on one broker, with destinations of its own. A separate connection sends a marker before
 * each receive step, and the step ends at that marker, so an empty queue costs no timeout.
 */
final class JmsProgramRun {

    /**
     * @param trace what each step observed, and what remained in each queue
     * @param order the IDs of the confirmed messages, by descending priority and then by the time of their confirm
     * @param preceding the messages that were sent before a subscription was created, and committed afterwards
     * @param lost the confirmed messages that the program did not acknowledge and that are in no queue
     * @param duplicated the messages that were delivered again after their acknowledgement
     * @param unmarked the repeated deliveries without {@code JMSRedelivered}
     * @param failure the exception that ended the program, or an empty string
     */
    record Outcome(List<Observation> trace, List<Integer> order, Set<Integer> preceding, Set<String> deadLetters,
            Set<String> lost, Set<String> duplicated, Set<String> unmarked, String failure) {

        static Outcome failed(String failure) {
            return new Outcome(List.of(), List.of(), Set.of(), Set.of(), Set.of(), Set.of(), Set.of(), failure);
        }
    }

    record Observation(String subject, List<Integer> ids) {

        @Override
        public String toString() {
            return subject + " " + ids;
        }
    }

    private static final String SELECTOR = "selected = TRUE OR marker IS NOT NULL";
    private static final String LARGE_BODY = "0123456789".repeat(15_000);
    private static final long HOUR_MILLIS = 3_600_000;
    private static final long EXPIRY_WAIT_MILLIS = 50;
    private static final long DELAY_MILLIS = 1500;

    /** A message in a queue or subscription. Its ID is the index of the step that sent it. */
    private record Copy(Target target, int id) {

        @Override
        public String toString() {
            return id + " in " + target;
        }
    }

    private record Delivery(Copy copy, Message message) {}

    /** The IDs of the messages that a transaction has sent, and what it has received. */
    private record Work(List<Integer> sent, List<Delivery> received) {

        Work() {
            this(new ArrayList<>(), new ArrayList<>());
        }
    }

    /** @param readOnly whether the broker completed the branch when it prepared it */
    private record Branch(Xid xid, Work work, Actor actor, XAResource resource, boolean readOnly) {}

    private record BranchId(String name) implements Xid {

        @Override
        public int getFormatId() {
            return 1;
        }

        @Override
        public byte[] getGlobalTransactionId() {
            return name.getBytes(StandardCharsets.UTF_8);
        }

        @Override
        public byte[] getBranchQualifier() {
            return new byte[] {1};
        }
    }

    /** @param closed whether the consumer is closed, but its session has not settled its messages */
    private record Reader(Actor actor, MessageConsumer consumer, boolean closed) {}

    private final JmsProgram program;
    private final ComparedClient client;
    private final int port;
    private final String run;
    private final Duration timeout;
    private final int lowestPriority;
    private final List<Actor> actors;
    private final Actor control = new Actor("control", Mode.AUTO, List.of());
    private final Actor recovery = new Actor("recovery", Mode.XA, List.of());
    private final Map<Target, Reader> readers = new EnumMap<>(Target.class);
    /** The step that created each durable subscription. */
    private final Map<Target, Step> subscriptions = new EnumMap<>(Target.class);
    private final List<Branch> prepared = new ArrayList<>();
    private final Set<Copy> owed = new HashSet<>();
    private final Set<Copy> preceding = new HashSet<>();
    private final Set<Copy> seen = new HashSet<>();
    private final Set<Copy> acknowledged = new HashSet<>();
    private final Set<String> duplicated = new TreeSet<>();
    private final Set<String> deadLetters = new TreeSet<>();
    private final Set<String> unmarked = new TreeSet<>();
    private final List<Observation> trace = new ArrayList<>();
    private final Map<Integer, Integer> priorities = new HashMap<>();
    private final List<Integer> order = new ArrayList<>();
    private int sequence;
    private String position = "start";

    /** @param run a name that no other run in this JVM has */
    JmsProgramRun(JmsProgram program, int port, String run, Duration timeout) {
        this.program = program;
        this.port = port;
        this.run = run;
        this.timeout = timeout;
        client = program.client();
        lowestPriority = program.hasPriorities() ? 0 : JmsProgram.DEFAULT_PRIORITY;
        actors = List.of(new Actor("first", program.modes().get(0), program.options()),
                new Actor("second", program.modes().get(1), program.options()));
    }

    Outcome execute() {
        String failure = "";
        try {
            List<Target> queues = program.steps().stream().map(Step::target).filter(Target::isQueue).distinct().sorted()
                    .toList();
            for (Target queue : queues) {
                control.session().createConsumer(destination(queue)).close(); // some clients declare only here
            }
            for (int i = 0; i < program.steps().size(); i++) {
                position = "step " + i;
                perform(i, program.steps().get(i));
            }
            position = "end";
            collectRemaining(queues);
        } catch (Exception e) {
            failure = position + ": " + e + (e instanceof XAException xa ? " (code " + xa.errorCode + ")" : "")
                    + (e.getCause() == null ? "" : ", caused by " + e.getCause());
            owed.clear();
        }
        for (Actor actor : List.of(actors.get(0), actors.get(1), recovery, control)) {
            try {
                actor.disconnect();
            } catch (JMSException | RuntimeException e) {
                failure = failure.isEmpty() ? "close: " + e : failure;
            }
        }
        Set<String> lost = new TreeSet<>();
        owed.forEach(copy -> lost.add(copy.toString()));
        order.sort(Comparator.comparing(priorities::get, Comparator.reverseOrder()));
        return new Outcome(trace, order, preceding.stream().map(Copy::id).collect(Collectors.toSet()), deadLetters,
                lost, duplicated, unmarked, failure);
    }

    private void perform(int index, Step step) throws Exception {
        Actor actor = actors.get(step.session());
        switch (step.action()) {
            case SEND -> send(actor, index, step);
            case OPEN_CONSUMER -> open(step);
            case RECEIVE -> receive(step);
            case BROWSE -> browse(actor, step.target());
            case CLOSE_CONSUMER -> closeConsumer(step.target());
            case UNSUBSCRIBE -> unsubscribe(step.target());
            case ACKNOWLEDGE -> actor.acknowledge(step.has(Trait.ONE_PHASE));
            case ROLL_BACK -> actor.rollBack();
            case REJECT -> actor.reject();
            case PREPARE -> actor.prepare();
            case COMMIT_PREPARED, ROLL_BACK_PREPARED -> {
                if (!prepared.isEmpty()) {
                    complete(prepared.removeFirst(), step.action() == Action.COMMIT_PREPARED, step.has(Trait.RECOVERY));
                }
            }
            case CLOSE_SESSION -> actor.closeSession();
            case RECONNECT -> actor.close();
            case SHARE_GROUPS -> shareGroups(index);
            case AWAIT_SCHEDULED -> awaitScheduled(index, step.has(Trait.EXPIRING));
        }
    }

    private Destination destination(Target target) throws Exception {
        return target.isQueue()
                ? client.queue(control.session(), (target == Target.QUEUE_A ? "a." : "b.") + run)
                : client.topic(control.session(), "t." + run);
    }

    private void send(Actor actor, int id, Step step) throws Exception {
        // A consumer that is open, or opens before the commit, could prefetch the message before it expires or is overtaken.
        boolean atRest = !actor.mode.isTransacted() && readers.keySet().stream()
                .noneMatch(target -> target == step.target() || (!target.isQueue() && !step.target().isQueue()));
        boolean expires = step.has(Trait.EXPIRING) && atRest && !step.has(Trait.SCHEDULED);
        actor.begin();
        Message message = message(actor.session(), id, step.has(Trait.LARGE) ? LARGE_BODY : "small");
        message.setBooleanProperty("selected", step.has(Trait.SELECTED));
        if (step.has(Trait.GROUPED)) {
            message.setStringProperty("JMSXGroupID", "group" + id % 2);
        }
        priorities.put(id, atRest || program.racing() ? step.number() : lowestPriority);
        MessageProducer producer = actor.producer();
        schedule(producer, message, step.has(Trait.SCHEDULED) ? HOUR_MILLIS : 0);
        producer.send(destination(step.target()), message,
                step.has(Trait.NON_PERSISTENT) ? DeliveryMode.NON_PERSISTENT : DeliveryMode.PERSISTENT,
                priorities.get(id), expires ? 1 : step.has(Trait.LONG_LIVED) ? 2 * HOUR_MILLIS : 0);
        schedule(producer, message, 0);
        if (step.has(Trait.NON_PERSISTENT) && !actor.mode.isTransacted()) {
            sendMarker(actor, destination(step.target()), 0); // its confirm covers the asynchronous send
        }
        if (expires) {
            Thread.sleep(EXPIRY_WAIT_MILLIS);
        } else if (!step.has(Trait.SCHEDULED)) {
            if (actor.mode.isTransacted()) {
                actor.work.sent.add(id);
            } else {
                confirmed(id);
            }
        }
    }

    private Message message(Session session, int id, String body) throws JMSException {
        Message message = session.createTextMessage(body);
        message.setStringProperty("run", run);
        message.setIntProperty("id", id);
        return message;
    }

    private void schedule(MessageProducer producer, Message message, long delayMillis) throws JMSException {
        if (client.broker == ComparedBroker.ARTEMIS) {
            producer.setDeliveryDelay(delayMillis);
        } else if (delayMillis > 0) {
            message.setLongProperty("AMQ_SCHEDULED_DELAY", delayMillis);
        }
    }

    private void confirmed(int id) {
        order.add(id);
        Step step = program.steps().get(id);
        if (step.target().isQueue()) {
            owed.add(new Copy(step.target(), id));
            return;
        }
        subscriptions.forEach((target, subscription) -> {
            if ((step.has(Trait.SELECTED) || !subscription.has(Trait.SELECTED))
                    && !preceding.contains(new Copy(target, id))) {
                owed.add(new Copy(target, id));
            }
        });
    }

    private int sendMarker(Actor actor, Destination destination, long delayMillis) throws Exception {
        Message marker = message(actor.session(), -1, "marker");
        marker.setIntProperty("marker", ++sequence);
        schedule(actor.producer(), marker, delayMillis);
        actor.producer().send(destination, marker, DeliveryMode.PERSISTENT, lowestPriority, 0);
        schedule(actor.producer(), marker, 0);
        return sequence;
    }

    private void open(Step step) throws Exception {
        Target target = step.target();
        if (readers.containsKey(target)) {
            return;
        }
        Actor actor = actors.get(target.isDurableSubscription() ? 0 : step.session()); // it has the client ID
        Step definition = step;
        boolean subscribes = target == Target.TOPIC;
        if (target.isDurableSubscription()) {
            // Only an explicit step changes the selector, which replaces the subscription.
            Step previous = subscriptions.get(target);
            if (previous != null && (step.action() == Action.RECEIVE || isInTransaction(target))) {
                definition = previous;
            } else if (previous == null || previous.has(Trait.SELECTED) != step.has(Trait.SELECTED)) {
                subscribes = true;
                discardMessages(target);
            }
            subscriptions.put(target, definition);
        }
        if (subscribes) {
            Stream.concat(actors.stream().map(each -> each.work), prepared.stream().map(Branch::work))
                    .flatMap(work -> work.sent.stream()).filter(id -> !program.steps().get(id).target().isQueue())
                    .forEach(id -> preceding.add(new Copy(target, id)));
        }
        readers.put(target, new Reader(actor, consumer(actor.session(), target, definition), false));
    }

    private void discardMessages(Target target) {
        observe("discards", owed.stream().filter(copy -> copy.target == target).map(Copy::id).sorted().toList());
        owed.removeIf(copy -> copy.target == target);
    }

    private boolean isInTransaction(Target target) {
        return prepared.stream().flatMap(branch -> branch.work.received.stream())
                .anyMatch(delivery -> delivery.copy.target == target);
    }

    private MessageConsumer consumer(Session session, Target target, Step step) throws Exception {
        String selector = step.has(Trait.SELECTED) ? SELECTOR : null;
        Destination destination = destination(target);
        return switch (target) {
            case QUEUE_A, QUEUE_B -> session.createConsumer(destination, selector);
            case TOPIC -> session.createConsumer(destination, selector, step.has(Trait.NO_LOCAL));
            case DURABLE -> session.createDurableSubscriber((Topic) destination, target.name(), selector, false);
            case SHARED_DURABLE -> session.createSharedDurableConsumer((Topic) destination, target.name(), selector);
        };
    }

    private void receive(Step step) throws Exception {
        open(step);
        Reader reader = readers.get(step.target());
        if (reader.closed) {
            return;
        }
        reader.actor.begin();
        int marker = sendMarker(control, destination(step.target()), 0);
        List<Integer> received = new ArrayList<>();
        while (received.size() < step.number()) {
            Message message = next(reader.consumer);
            Copy copy = new Copy(step.target(), message.getIntProperty("id"));
            reader.actor.work.received.add(new Delivery(copy, message));
            if (copy.id >= 0) {
                received.add(check(copy, message));
            }
            if (reader.actor.mode == Mode.AUTO || reader.actor.mode == Mode.DUPS_OK) {
                reader.actor.acknowledge(false);
            }
            if (copy.id < 0 && message.getIntProperty("marker") == marker) {
                break;
            }
        }
        observe("received", received);
    }

    private Message next(MessageConsumer consumer) throws Exception {
        Message message = consumer.receive(timeout.toMillis());
        if (message == null) {
            throw new TimeoutException("the marker did not arrive");
        }
        return message;
    }

    /** Whether a message that was only prefetched counts as redelivered depends on timing, so that is left out. */
    private int check(Copy copy, Message message) throws JMSException {
        if (acknowledged.contains(copy)) {
            duplicated.add(copy.toString());
        }
        if (!seen.add(copy)) {
            if (!message.getJMSRedelivered()) {
                unmarked.add(position + ": " + copy);
            }
            // The ActiveMQ client may now give up on the message, and both brokers discard it unless it is persistent.
            if (client == ComparedClient.OPENWIRE && message.getJMSDeliveryMode() == DeliveryMode.NON_PERSISTENT) {
                owed.remove(copy);
            }
        }
        String body = program.steps().get(copy.id).has(Trait.LARGE) ? LARGE_BODY : "small";
        if (!body.equals(((TextMessage) message).getText())) {
            throw new JMSException("the body of " + copy + " is corrupt");
        }
        return copy.id;
    }

    private void observe(String subject, List<Integer> ids) {
        trace.add(new Observation(position + ": " + subject, ids));
    }

    private void browse(Actor actor, Target target) throws Exception {
        if (!target.isQueue() || readers.containsKey(target) || actor.mode.isTransacted()) {
            return;
        }
        if (client == ComparedClient.AMQP10 && program.steps().stream().anyMatch(step -> step.has(Trait.LARGE))) {
            return; // such a browser can wait for ever on Artemis
        }
        List<Integer> ids = new ArrayList<>();
        QueueBrowser browser = actor.session().createBrowser((Queue) destination(target));
        for (Enumeration<?> messages = browser.getEnumeration(); messages.hasMoreElements();) {
            if (messages.nextElement() instanceof Message message && message.getIntProperty("id") >= 0) {
                ids.add(message.getIntProperty("id"));
            }
        }
        browser.close();
        observe("browsed", ids);
    }

    private void closeConsumer(Target target) throws Exception {
        Reader reader = readers.get(target);
        if (reader == null || reader.closed || reader.actor.hasBranch()) {
            return;
        }
        reader.consumer.close();
        // Some clients defer the close until the messages are settled. Until then, it would compete with a new consumer.
        readers.put(target, new Reader(reader.actor, reader.consumer, true));
        reader.actor.releaseClosedConsumers();
    }

    private void unsubscribe(Target target) throws Exception {
        closeConsumer(target);
        if (!readers.containsKey(target) && !isInTransaction(target) && subscriptions.remove(target) != null) {
            actors.getFirst().session().unsubscribe(target.name());
            discardMessages(target);
        }
    }

    private void complete(Branch branch, boolean commit, boolean recovered) throws Exception {
        if (commit) {
            apply(branch.work);
        }
        if (branch.readOnly) {
            return;
        }
        XAResource resource = branch.resource;
        if (recovered || resource != branch.actor.resource || branch.actor.xid != null) {
            recovery.session();
            resource = recovery.resource;
            boolean listed = Arrays.stream(resource.recover(XAResource.TMSTARTRSCAN))
                    .anyMatch(xid -> Arrays.equals(xid.getGlobalTransactionId(), branch.xid.getGlobalTransactionId()));
            if (!listed) {
                observe("recovery does not list the branch", List.of());
            }
        }
        if (commit) {
            resource.commit(branch.xid, false);
        } else {
            resource.rollback(branch.xid);
        }
    }

    private void apply(Work work) {
        work.sent.forEach(this::confirmed);
        for (Delivery delivery : work.received) {
            owed.remove(delivery.copy);
            acknowledged.add(delivery.copy);
        }
    }

    /** Receives up to a new marker, in a session that acknowledges automatically. */
    private List<Message> drain(MessageConsumer consumer, int marker) throws Exception {
        List<Message> messages = new ArrayList<>();
        while (true) {
            Message message = next(consumer);
            if (message.getIntProperty("id") >= 0) {
                messages.add(message);
            } else if (message.getIntProperty("marker") == marker) {
                return messages;
            }
        }
    }

    /** The broker chooses the consumer of a group, so only the split of a group is compared. */
    private void shareGroups(int index) throws Exception {
        Queue queue = client.queue(control.session(), "groups." + run + "." + index);
        List<MessageConsumer> consumers = new ArrayList<>();
        for (int i = 1; i <= 2; i++) {
            consumers.add(control.session().createConsumer(queue, "marker IS NULL OR marker = " + (sequence + i)));
        }
        for (int id = 0; id < 9; id++) {
            Message message = message(control.session(), id, "grouped");
            message.setStringProperty("JMSXGroupID", "group" + id % 3);
            control.producer().send(queue, message, DeliveryMode.PERSISTENT, lowestPriority, 0);
        }
        Set<String> groups = new TreeSet<>();
        for (MessageConsumer consumer : consumers) {
            List<Integer> ids = ids(drain(consumer, sendMarker(control, queue, 0)));
            ids.forEach(id -> groups.add(ids.stream().filter(other -> other % 3 == id % 3).toList().toString()));
        }
        for (MessageConsumer consumer : consumers) {
            consumer.close();
        }
        // AMQP 0-9-1 clients cannot declare a queue with groups on Broker-J.
        observe("groups " + (client == ComparedClient.AMQP091 ? "not compared" : groups), List.of());
    }

    private void awaitScheduled(int index, boolean expiring) throws Exception {
        Queue queue = client.queue(control.session(), "scheduled." + run + "." + index);
        try (MessageConsumer consumer = control.session().createConsumer(queue)) {
            Message message = message(control.session(), index, "scheduled");
            message.setStringProperty("run", "none"); // if it expires, it is not collected as a dead letter
            schedule(control.producer(), message, DELAY_MILLIS);
            control.producer().send(queue, message, DeliveryMode.PERSISTENT, lowestPriority,
                    expiring ? DELAY_MILLIS - 200 : 0);
            observe("received", ids(drain(consumer, sendMarker(control, queue, DELAY_MILLIS + 600))));
        }
    }

    private static List<Integer> ids(List<Message> messages) throws JMSException {
        List<Integer> ids = new ArrayList<>();
        for (Message message : messages) {
            ids.add(message.getIntProperty("id"));
        }
        return ids;
    }

    private void collectRemaining(List<Target> queues) throws Exception {
        for (Actor actor : actors) {
            actor.close();
        }
        while (!prepared.isEmpty()) {
            complete(prepared.removeFirst(), true, true);
        }
        for (Target queue : queues) {
            collect(queue, control.session().createConsumer(destination(queue)));
        }
        if (!subscriptions.isEmpty()) {
            try (Connection connection = client.connect(port, run + "-first", List.of(), false)) {
                Session session = connection.createSession(false, Session.AUTO_ACKNOWLEDGE);
                for (var subscription : subscriptions.entrySet()) {
                    collect(subscription.getKey(), consumer(session, subscription.getKey(), subscription.getValue()));
                }
            }
        }
        for (String name : client.broker.deadLetterQueues(run, program.configured())) {
            Queue queue = client.deadLetterQueue(control.session(), name);
            try (MessageConsumer consumer = control.session().createConsumer(queue, "run = '" + run + "'")) {
                for (int id : ids(drain(consumer, sendMarker(control, queue, 0)))) {
                    deadLetters.add(id + " in " + name.replace(run, "RUN"));
                    owed.removeIf(copy -> copy.id == id);
                    acknowledged.stream().filter(copy -> copy.id == id && copy.target.isQueue())
                            .forEach(copy -> duplicated.add(copy.toString()));
                }
            }
        }
    }

    private void collect(Target target, MessageConsumer consumer) throws Exception {
        List<Integer> remaining = new ArrayList<>();
        for (Message message : drain(consumer, sendMarker(control, destination(target), 0))) {
            Copy copy = new Copy(target, message.getIntProperty("id"));
            remaining.add(check(copy, message));
            owed.remove(copy);
        }
        consumer.close();
        observe(target + " holds", remaining);
    }

    /** A connection with one session. Both are opened on first use. */
    private final class Actor {

        private final String name;
        private final Mode mode;
        private final List<String> options;
        private Connection connection;
        private Session session;
        private MessageProducer producer;
        private XAResource resource;
        private Xid xid;
        private Work work = new Work();

        Actor(String name, Mode mode, List<String> options) {
            this.name = name;
            this.mode = mode;
            this.options = options;
        }

        boolean hasBranch() {
            return xid != null
                    || (resource != null && prepared.stream().anyMatch(branch -> branch.resource == resource));
        }

        Session session() throws Exception {
            if (connection == null) {
                connection = client.connect(port, run + "-" + name, options, mode == Mode.XA);
            }
            if (session == null && mode == Mode.XA) {
                XASession xaSession = ((XAConnection) connection).createXASession();
                resource = xaSession.getXAResource();
                session = xaSession.getSession();
            } else if (session == null) {
                session = connection.createSession(mode == Mode.TRANSACTED, client.acknowledgeMode(mode));
            }
            return session;
        }

        MessageProducer producer() throws Exception {
            if (producer == null) {
                producer = session().createProducer(null);
            }
            return producer;
        }

        void begin() throws Exception {
            session();
            if (mode == Mode.XA && xid == null) {
                xid = new BranchId(run + "-" + ++sequence);
                resource.start(xid, XAResource.TMNOFLAGS);
            }
        }

        void acknowledge(boolean onePhase) throws Exception {
            if (mode == Mode.XA && !onePhase) {
                if (prepare()) {
                    complete(prepared.removeLast(), true, false);
                }
                return;
            }
            if (mode == Mode.INDIVIDUAL) {
                acknowledgeNewest();
                return;
            }
            if (xid != null) {
                resource.commit(end(), true);
            } else if (mode == Mode.TRANSACTED && session != null) {
                session.commit();
            } else if (mode == Mode.CLIENT) {
                if (!canAcknowledge()) {
                    return;
                }
                work.received.getLast().message.acknowledge();
            }
            apply(work);
            settled();
        }

        /** Clients disagree on whether a message can be acknowledged after its consumer has closed. */
        private boolean canAcknowledge() {
            return !work.received.isEmpty()
                    && readers.values().stream().noneMatch(reader -> reader.actor == this && reader.closed);
        }

        private void acknowledgeNewest() throws Exception {
            for (int i = work.received.size() - 1; i >= 0 && canAcknowledge(); i--) {
                Delivery delivery = work.received.remove(i);
                delivery.message.acknowledge();
                apply(new Work(List.of(), List.of(delivery)));
                if (delivery.copy.id >= 0) {
                    return;
                }
            }
        }

        void reject() throws Exception {
            if (canAcknowledge()) {
                Message message = work.received.getLast().message;
                message.setIntProperty("JMS_AMQP_ACK_TYPE", 2);
                message.acknowledge();
                settled();
            }
        }

        void rollBack() throws Exception {
            if (xid != null) {
                resource.rollback(end());
            } else if (mode == Mode.TRANSACTED && session != null) {
                session.rollback();
            } else if ((mode == Mode.CLIENT || mode == Mode.INDIVIDUAL) && session != null) {
                session.recover();
            }
            settled();
        }

        /** Returns whether a branch is now prepared. */
        boolean prepare() throws Exception {
            if (xid == null) {
                return false;
            }
            Xid ended = end();
            prepared.add(new Branch(ended, work, this, resource, resource.prepare(ended) == XAResource.XA_RDONLY));
            settled();
            return true;
        }

        private Xid end() throws XAException {
            Xid ended = xid;
            xid = null;
            resource.end(ended, XAResource.TMSUCCESS);
            return ended;
        }

        private void settled() throws Exception {
            work = new Work();
            releaseClosedConsumers();
        }

        void releaseClosedConsumers() throws Exception {
            for (Target target : List.copyOf(readers.keySet())) {
                Reader reader = readers.get(target);
                if (reader.actor == this && reader.closed
                        && work.received.stream().noneMatch(delivery -> delivery.copy.target == target)) {
                    readers.remove(target);
                    ComparedClient.awaitDetach(reader.consumer, timeout);
                    awaitBroker();
                }
            }
        }

        /** Some clients do not wait for the broker when they close a consumer or a session. */
        private void awaitBroker() throws Exception {
            if (client == ComparedClient.OPENWIRE || client == ComparedClient.AMQP10) {
                try (Session other = connection.createSession(false, Session.AUTO_ACKNOWLEDGE)) {
                    other.createTemporaryQueue().delete();
                }
            }
        }

        void closeSession() throws Exception {
            if (session != null && mode != Mode.XA) {
                session.close();
                forgetSession();
                awaitBroker();
            }
        }

        /** Closes the connection as a transaction manager would allow: with prepared branches, but no active one. */
        void close() throws Exception {
            if (xid != null) {
                rollBack();
            }
            disconnect();
        }

        void disconnect() throws JMSException {
            Connection closing = connection;
            connection = null;
            forgetSession();
            if (closing != null) {
                closing.close();
            }
        }

        private void forgetSession() {
            session = null;
            producer = null;
            resource = null;
            work = new Work();
            readers.values().removeIf(reader -> reader.actor == this);
        }
    }
}
