package io.sluicemq.peers;

import static io.sluicemq.peers.ComparedBroker.ACTIVEMQ;
import static io.sluicemq.peers.ComparedBroker.ARTEMIS;
import static io.sluicemq.peers.ComparedBroker.BROKER_J;

import io.sluicemq.peers.JmsProgram.Action;
import io.sluicemq.peers.JmsProgram.Mode;
import io.sluicemq.peers.JmsProgram.Step;
import io.sluicemq.peers.JmsProgram.Target;
import io.sluicemq.peers.JmsProgram.Trait;
import io.sluicemq.peers.JmsProgramRun.Observation;
import io.sluicemq.peers.JmsProgramRun.Outcome;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.BiPredicate;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;

/**
 * A difference that SluiceMQ has on purpose. It explains a program if it is recognized in the outcomes, or if the brokers
 * agree once the program avoids it. It never explains a lost message. {@code DifferentialTest} keeps this list equal to
 * the migration guides.
 *
 * @param area the first column of its row in the guide
 * @param avoid returns the program without the feature that differs
 * @param recognize takes the outcomes of SluiceMQ and of the other broker
 */
record DeliberateDifference(ComparedBroker broker, String area, UnaryOperator<JmsProgram> avoid,
        BiPredicate<Outcome, Outcome> recognize) {

    private static final List<DeliberateDifference> ALL = List.of(
            avoided(ARTEMIS, "Expired messages", withDefaults(step -> step.without(Trait.EXPIRING))),
            avoided(ARTEMIS, "Browsing expired messages", DeliberateDifference::withoutBrowsingExpired),
            avoided(ARTEMIS, "No-local with a selector over AMQP 1.0",
                    program -> program.client() == ComparedClient.AMQP10
                            ? program.map(step -> step.has(Trait.SELECTED) ? step.without(Trait.NO_LOCAL) : step)
                            : program),
            avoided(ACTIVEMQ, "Expired persistent messages", withDefaults(step -> step.without(Trait.EXPIRING))),
            avoided(ACTIVEMQ, "Topic messages that expire before they arrive",
                    program -> program.map(step -> step.target().isQueue() ? step : step.without(Trait.EXPIRING))),
            avoided(ACTIVEMQ, "Priorities", withDefaults(Step::withDefaultPriority)),
            avoided(ACTIVEMQ, "XA rollback beside a prepared branch", DeliberateDifference::committingBeforeRollbacks),
            recognized(ACTIVEMQ, "Dead letters", DeliberateDifference::keepsMoreDeadLetters),
            recognized(ACTIVEMQ, "Redelivery count", DeliberateDifference::countsMoreRedeliveries),
            recognized(ACTIVEMQ, "Transacted sends to a topic", DeliberateDifference::isRoutedAtCommit),
            recognized(ACTIVEMQ, "Message order", DeliberateDifference::isOvertaken),
            avoided(BROKER_J, "Expired messages",
                    program -> program.configured() ? program.map(step -> step.without(Trait.EXPIRING)) : program),
            avoided(BROKER_J, "Delivery attempts over AMQP 0-9-1",
                    program -> program.client() == ComparedClient.AMQP091 ? withoutDeliveryLimit(program) : program),
            avoided(BROKER_J, "Delivery attempts in XA transactions", DeliberateDifference::withoutXaDeliveryLimit),
            avoided(BROKER_J, "Order after repeated XA rollbacks", DeliberateDifference::withOneXaRollback),
            new DeliberateDifference(BROKER_J, "Delivery attempts of prefetched messages",
                    DeliberateDifference::withoutIdleRollbacks, DeliberateDifference::isDeadLetteredEarly),
            avoided(BROKER_J, "Changed selector over AMQP 0-9-1", DeliberateDifference::withoutSelectorChanges),
            avoided(BROKER_J, "Order after a recover over AMQP 0-9-1", DeliberateDifference::withoutRejectsAtRecover),
            avoided(BROKER_J, "Message group of a closed consumer", DeliberateDifference::withoutHeldGroups),
            recognized(BROKER_J, "Deliveries in flight during a recover", DeliberateDifference::isOvertakenByACopy));

    static List<DeliberateDifference> of(ComparedBroker broker) {
        return ALL.stream().filter(difference -> difference.broker == broker).toList();
    }

    private static DeliberateDifference avoided(ComparedBroker broker, String area, UnaryOperator<JmsProgram> avoid) {
        return new DeliberateDifference(broker, area, avoid, (_, _) -> false);
    }

    private static DeliberateDifference recognized(ComparedBroker broker, String area,
            BiPredicate<Outcome, Outcome> recognize) {
        return new DeliberateDifference(broker, area, UnaryOperator.identity(), recognize);
    }

    /** For a difference that an imported configuration removes. */
    private static UnaryOperator<JmsProgram> withDefaults(UnaryOperator<Step> change) {
        return program -> program.configured() ? program : program.map(change);
    }

    /** Removes the browsers of a queue to which an expiring message has been sent. */
    private static JmsProgram withoutBrowsingExpired(JmsProgram program) {
        List<Step> steps = program.steps();
        return program.withSteps(IntStream.range(0, steps.size())
                .filter(i -> steps.get(i).action() != Action.BROWSE || steps.stream().limit(i)
                        .noneMatch(sent -> sent.has(Trait.EXPIRING) && sent.target() == steps.get(i).target()))
                .mapToObj(steps::get).toList());
    }

    /** Removes the groups if a closed consumer can keep messages. Over AMQP 0-9-1, it keeps the prefetched ones. */
    private static JmsProgram withoutHeldGroups(JmsProgram program) {
        boolean keepsPrefetched = program.client() == ComparedClient.AMQP091 && program.steps().stream()
                .anyMatch(step -> step.action() == Action.CLOSE_CONSUMER || step.action() == Action.UNSUBSCRIBE);
        return keepsPrefetched || program.modes().contains(Mode.DUPS_OK)
                ? program.map(step -> step.without(Trait.GROUPED))
                : program;
    }

    /** Commits a prepared branch at once if its session later rolls back another one. */
    private static JmsProgram committingBeforeRollbacks(JmsProgram program) {
        List<Step> steps = new ArrayList<>(program.steps());
        for (int i = 0; i < steps.size(); i++) {
            Step step = steps.get(i);
            if (step.action() == Action.PREPARE && steps.stream().skip(i + 2L)
                    .anyMatch(later -> later.session() == step.session()
                            && (later.action() == Action.ROLL_BACK || later.action() == Action.ROLL_BACK_PREPARED))) {
                steps.set(i, new Step(Action.ACKNOWLEDGE, step.session(), step.target(), 0, step.traits()));
            }
        }
        return program.withSteps(steps);
    }

    private static JmsProgram withoutSelectorChanges(JmsProgram program) {
        return program.client() == ComparedClient.AMQP091
                ? program.map(step -> step.target() == Target.DURABLE ? step.without(Trait.SELECTED) : step)
                : program;
    }

    private static JmsProgram withoutRejectsAtRecover(JmsProgram program) {
        boolean recovers = program.steps().stream().anyMatch(
                step -> step.action() == Action.ROLL_BACK && program.modes().get(step.session()) == Mode.CLIENT);
        return program.client() == ComparedClient.AMQP091 && recovers
                ? program.withOptions(
                        program.options().stream().filter(option -> !option.startsWith("rejectbehaviour")).toList())
                : program;
    }

    private static JmsProgram withoutXaDeliveryLimit(JmsProgram program) {
        return program.modes().contains(Mode.XA) ? withoutDeliveryLimit(program) : program;
    }

    /** A second rollback returns messages that the first has already reordered. */
    private static JmsProgram withOneXaRollback(JmsProgram program) {
        List<Step> steps = program.steps();
        List<Action> rollbacks = List.of(Action.ROLL_BACK, Action.ROLL_BACK_PREPARED);
        return program.withSteps(IntStream.range(0, steps.size())
                .filter(i -> steps.get(i).action() != Action.ROLL_BACK
                        || program.modes().get(steps.get(i).session()) != Mode.XA
                        || steps.subList(0, i).stream().noneMatch(step -> rollbacks.contains(step.action())))
                .mapToObj(steps::get).toList());
    }

    /** Only the first queue of a configured Broker-J has a delivery limit. */
    private static JmsProgram withoutDeliveryLimit(JmsProgram program) {
        if (!program.configured()) {
            return program;
        }
        return program.map(step -> step.target() == Target.QUEUE_A
                ? new Step(step.action(), step.session(), Target.QUEUE_B, step.number(), step.traits())
                : step);
    }

    /** Removes the rollbacks that do not follow a receive from the queue with the delivery limit. */
    private static JmsProgram withoutIdleRollbacks(JmsProgram program) {
        if (program.client() != ComparedClient.AMQP010 || !program.configured()) {
            return program;
        }
        List<Step> steps = program.steps();
        return program.withSteps(IntStream.range(0, steps.size())
                .filter(i -> steps.get(i).action() != Action.ROLL_BACK
                        || (i > 0 && steps.get(i - 1).action() == Action.RECEIVE
                                && steps.get(i - 1).target() == Target.QUEUE_A
                                && steps.get(i - 1).session() == steps.get(i).session()))
                .mapToObj(steps::get).toList());
    }

    private static boolean keepsMoreDeadLetters(Outcome actual, Outcome expected) {
        return actual.trace().equals(expected.trace()) && !actual.deadLetters().equals(expected.deadLetters())
                && actual.deadLetters().containsAll(expected.deadLetters());
    }

    private static boolean countsMoreRedeliveries(Outcome actual, Outcome expected) {
        return actual.unmarked().isEmpty() && !expected.unmarked().isEmpty() && Divergence.of(actual, expected)
                .filter(first -> actual.deadLetters().stream()
                        .anyMatch(letter -> letter.startsWith(first.expected + " ")))
                .isPresent();
    }

    private static boolean isRoutedAtCommit(Outcome actual, Outcome expected) {
        return Divergence.of(actual, expected).filter(first -> expected.preceding().contains(first.expected))
                .isPresent();
    }

    /** Whether the other broker postpones a message that SluiceMQ delivers in order. */
    private static boolean isOvertaken(Outcome actual, Outcome expected) {
        List<Integer> order = actual.order();
        return Divergence.of(actual, expected)
                .filter(first -> order.contains(first.actual)
                        && order.indexOf(first.actual) < order.indexOf(first.expected))
                .filter(first -> expected.trace().stream().skip(first.line).map(Observation::ids)
                        .anyMatch(ids -> ids.contains(first.actual)))
                .isPresent();
    }

    /** Whether the overtaking message is an additional delivery of the other broker. */
    private static boolean isOvertakenByACopy(Outcome actual, Outcome expected) {
        return isOvertaken(actual, expected) && Divergence.of(actual, expected)
                .filter(first -> deliveries(expected, first.expected) > deliveries(actual, first.expected)).isPresent();
    }

    /** Whether the other broker dead-letters a message that the application has received less often than the limit. */
    private static boolean isDeadLetteredEarly(Outcome actual, Outcome expected) {
        return Divergence.of(actual, expected)
                .filter(first -> expected.deadLetters().contains(first.actual + " in failed"))
                .filter(first -> deliveries(expected, first.actual) < ComparedBroker.BROKER_J_ATTEMPTS).isPresent();
    }

    private static long deliveries(Outcome outcome, int id) {
        return outcome.trace().stream().flatMap(line -> line.ids().stream()).filter(each -> each == id).count();
    }

    /** The first place at which two traces have different messages. An ID is -1 if its trace has no message there. */
    private record Divergence(int line, int actual, int expected) {

        static Optional<Divergence> of(Outcome actual, Outcome expected) {
            for (int line = 0; line < Math.min(actual.trace().size(), expected.trace().size()); line++) {
                Observation ours = actual.trace().get(line);
                Observation theirs = expected.trace().get(line);
                if (!ours.subject().equals(theirs.subject())) {
                    break;
                }
                for (int i = 0; i < Math.max(ours.ids().size(), theirs.ids().size()); i++) {
                    if (idAt(ours, i) != idAt(theirs, i)) {
                        return Optional.of(new Divergence(line, idAt(ours, i), idAt(theirs, i)));
                    }
                }
            }
            return Optional.empty();
        }

        private static int idAt(Observation observation, int index) {
            return index < observation.ids().size() ? observation.ids().get(index) : -1;
        }
    }
}
