package io.sluicemq.peers;

import static io.sluicemq.peers.SurfaceDifference.inOutcome;
import static io.sluicemq.peers.SurfaceDifference.inResponse;
import static io.sluicemq.peers.SurfaceDifference.inState;

import io.sluicemq.peers.SurfaceDifference.Mismatch;
import java.util.List;
import java.util.stream.Stream;

/** The deliberate differences that RabbitMQ's AMQP 1.0 client can observe. RabbitMQ's value precedes SluiceMQ's. */
final class Amqp10Differences {

    private static final String ABSENT = "\\(absent\\)";
    private static final String DENIED = "AmqpSecurityException.*";
    private static final String MISSING = "AmqpEntityDoesNotExistException.*";

    static final List<SurfaceDifference> ALL = List.of(
            inResponse("Other error texts", MatchedErrorTexts::agree),
            inState("`requeue()` with a delivery limit",
                    m -> m.ourFields().containsKey(Amqp10ProgramRun.RETURNED_AFTER_RELEASE) && isOfQuorumQueue(m)),
            inState("`requeue(annotations)` on a quorum queue", m -> m.in("SETTLE quorum")
                    && m.step().text("outcome").equals("requeue-annotated") && isOfQuorumQueue(m)),
            inResponse("`discard(annotations)`",
                    m -> isOfDeadLetter(m)
                            && m.is("message.x-opt-(attempt|reason)", ABSENT + "|Long 2", "Integer 2|String invalid")),
            inState("A consumer closes with unsettled messages", m -> m.name().equals("received")
                    && m.ourFields().containsKey(Amqp10ProgramRun.CLOSED_CONSUMER)
                    && sorted(m.ours()).equals(sorted(m.theirs()))),
            inState("Requeued messages wait in a quorum queue", m -> m.field().matches("received\\[\\d quorum]")
                    && m.ourFields().containsKey(Amqp10ProgramRun.RETURNED_TWICE)
                    && (sorted(m.ours()).equals(sorted(m.theirs()))
                            || m.step().has("credits") && m.is("received", "\\[\\w+]", "\\[\\w+]"))),
            inResponse("Delivery counts", m -> m.is("message.x-delivery-count", ".*", ABSENT)
                    || m.name().equals("message.delivery-count") && (m.field().contains(" quorum ") || isOfDeadLetter(m)
                            ? Integer.parseInt(m.theirs()) > Integer.parseInt(m.ours())
                            : m.theirs().equals("0"))),
            inResponse("`firstAcquirer()` of a dead letter",
                    m -> isOfDeadLetter(m) && m.is("message.first-acquirer", "false", "true")),
            inResponse("`x-opt-deaths`", m -> m.is("message.x-opt-deaths.last-time", "Long", ABSENT)),
            inResponse("`ttl()`",
                    m -> m.is("message.ttl", "1800000",
                            m.field().contains(" stream ") ? "4294967295" : "1[5-7]\\d{5}")),
            inResponse("A transient message reaches a quorum queue or stream",
                    m -> m.is("message.durable", "false", "true")
                            && m.ourFields().containsKey(Amqp10ProgramRun.STORES_TRANSIENT)),
            inResponse("A message with its own address names a missing destination",
                    m -> m.step().has("anonymous") && m.isOutcome("RELEASED ", "REJECTED no (queue|exchange) .*")),
            inResponse("A publisher's destination is deleted", m -> m.in("PUBLISH .*") && m.isStatus(MISSING, MISSING)),
            inResponse("A missing permission, or another user's ID in a message",
                    m -> m.isStatus(DENIED, "REJECTED (write access|message user-id) .*")),
            inResponse("A request is unauthorized and has another error",
                    m -> m.isOutcome("(?!ok).*", "REJECTED message user-id .*")
                            || m.isOutcome("(?!ok|AmqpSecurityException).*", ".* refused for user .*")),
            inResponse("Permission to publish to a queue", m -> m.isOutcome(
                    ".* write access to exchange 'amq.default' .*", ".* write access to queue .*")),
            inResponse("Declaring an existing queue or exchange", m -> m.in("DECLARE_.*")
                    && m.isOutcome("ok |.*inequivalent arg.*", DENIED + " (read|write) access .*")),
            inOutcome("`queueInfo` of another connection's exclusive queue",
                    m -> m.in("QUEUE_INFO exclusive") && m.isOutcome("ok ", ".*cannot obtain exclusive access.*")
                            || m.is("queue", "\\d+ ready.*", "AmqpException 400")),
            inResponse("Binding a missing queue or exchange",
                    m -> m.in("BIND .*") && m.isStatus("AmqpException 400 .*'no (queue|exchange) .*", MISSING)),
            inResponse("Removing an absent binding with arguments", m -> m.in("UNBIND .*") && m.step().has("color")
                    && m.isOutcome("ok ", DENIED + " (read|write) access .*")),
            inResponse("Consuming from another connection's exclusive queue without permission",
                    m -> m.in("CONSUME exclusive") && m.isOutcome(DENIED, ".*cannot obtain exclusive access.*")),
            inResponse("Declaring a reserved name without permission", m -> m.in("DECLARE_\\w+ amq.reserved")
                    && m.isOutcome(DENIED, "AmqpException 403 .* reserved prefix .*")),
            inOutcome("SQL filters", m -> m.step().has("sql") && m.isOutcome(".*", ".*4\\.2.*")));

    private Amqp10Differences() {}

    private static List<String> sorted(String bodies) {
        return Stream.of(bodies.split("\\W+")).sorted().toList();
    }

    private static boolean isOfQuorumQueue(Mismatch mismatch) {
        return mismatch.field().matches("(queue|consumer|received)\\[(\\d )?(quorum|dead)]");
    }

    private static boolean isOfDeadLetter(Mismatch mismatch) {
        return mismatch.field().startsWith("message[0 dead ");
    }
}
