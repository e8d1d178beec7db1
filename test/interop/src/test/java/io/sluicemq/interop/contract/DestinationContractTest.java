package io.sluicemq.interop.contract;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sluicemq.interop.contract.ContractDestination.Kind;
import io.sluicemq.interop.contract.ContractSession.Receiver;
import io.sluicemq.interop.lab.Spec;
import jakarta.jms.TemporaryTopic;

/** Topics, subscriptions and temporary destinations. */
class DestinationContractTest {

    @Contract(ContractFeature.TOPICS)
    @Spec({"0-9-1 queue.bind amq.topic", "1.0 §3.5.3"})
    void shouldDeliverToEveryCurrentSubscriber(ContractFixture fixture) throws Exception {
        ContractDestination topic = fixture.topic();
        ContractSession session = fixture.confirmedSession();
        session.send(topic, "before");
        Receiver first = session.consume(topic);
        Receiver second = fixture.session().consume(topic);

        session.send(fixture.topic(), "another topic");
        session.send(topic, "1", "2");

        first.take("1", "2");
        first.close();
        fixture.awaitQueues(1);
        session.send(topic, "3");
        second.expect("1", "2", "3");
    }

    @Contract(ContractFeature.DURABLE_SUBSCRIPTIONS)
    @Spec({"1.0 §3.5.3", "1.0 §3.5.5"})
    void shouldKeepASubscriptionUntilUnsubscribed(ContractFixture fixture) throws Exception {
        ContractDestination topic = fixture.retaining(Kind.TOPIC);
        ContractSession publisher = fixture.confirmedSession();
        publisher.send(topic, "offline");
        ContractSession session = fixture.connectSubscriber().session();
        Receiver receiver = session.subscribeDurably(topic, ContractFixture.SUBSCRIPTION);
        publisher.send(topic, "online");
        receiver.take("offline", "online");
        receiver.close();
        publisher.send(topic, "discarded");
        fixture.awaitStored(1);

        session.unsubscribe(ContractFixture.SUBSCRIPTION);

        fixture.awaitQueues(0);
        receiver = session.subscribeDurably(topic, ContractFixture.SUBSCRIPTION);
        publisher.send(topic, "marker");
        receiver.expect("marker");
    }

    @Contract(ContractFeature.TEMPORARY_QUEUES)
    @Spec({"1.0 §3.5.10", "0-9-1 queue.declare exclusive"})
    void shouldKeepATemporaryQueueAsLongAsItsConnection(ContractFixture fixture) throws Exception {
        ContractConnection connection = fixture.connect();
        ContractSession creator = connection.session();
        ContractDestination queue = creator.temporaryQueue();
        creator.consume(queue).close();

        creator.send(queue, "kept", "discarded");
        creator.consume(queue).take("kept");
        creator.close();
        fixture.awaitStored(1);
        connection.close();

        fixture.awaitQueues(0);
    }

    @Contract(ContractFeature.TEMPORARY_QUEUES)
    void shouldRefuseAnotherConnectionsConsumer(ContractFixture fixture) throws Exception {
        ContractSession owner = fixture.session();
        ContractDestination queue = owner.temporaryQueue();
        owner.send(queue, "private");
        ContractSession other = fixture.connect().expectFailure().session();

        // The plain name bypasses the ownership check in most JMS clients.
        assertThatThrownBy(() -> other.consume(ContractDestination.queue(queue.name())))
                .hasStackTraceContaining(fixture.client.driver.ownershipError(queue.name()));

        owner.consume(queue).expect("private");
    }

    @Contract(ContractFeature.TEMPORARY_TOPICS)
    @Spec({"1.0 §3.5.10", "1.0 §3.5.9"})
    void shouldReplyToATemporaryTopic(ContractFixture fixture) throws Exception {
        ContractDestination requests = fixture.queue();
        JmsContractSession owner = fixture.jmsSession();
        TemporaryTopic topic = owner.jms.createTemporaryTopic();
        ContractDestination replies = ContractDestination.of(topic);
        Receiver receiver = owner.consume(replies);
        ContractSession responder = fixture.session();

        owner.send(requests, ContractMessage.correlated("question", null, replies));
        responder.send(responder.consume(requests).receive().replyTo(), "answer");

        receiver.take("answer");
        receiver.close();
        responder.close();
        topic.delete();
        fixture.awaitQueues(1);
    }
}
