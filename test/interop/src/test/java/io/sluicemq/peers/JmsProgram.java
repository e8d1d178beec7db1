package io.sluicemq.peers;

import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;

/**
 * A JMS application with two sessions, each on its own connection. {@link JmsProgramRun} skips a step that is not possible
 * in the current state, so every subsequence of a program is a program.
 *
 * @param configured whether the brokers have a configuration or their defaults
 * @param racing whether a message may overtake prefetched ones. The order then depends on timing, so only lost and
 *        duplicated messages are compared
 * @param options the URL options of both connections
 */
record JmsProgram(ComparedClient client, boolean configured, boolean racing, List<String> options, List<Mode> modes,
        List<Step> steps) {

    static final int DEFAULT_PRIORITY = 4;

    enum Mode {
        AUTO,
        DUPS_OK,
        CLIENT,
        INDIVIDUAL,
        TRANSACTED,
        XA;

        boolean isTransacted() {
            return this == TRANSACTED || this == XA;
        }
    }

    /** The source of at most one consumer at a time. The last three are subscriptions to the same topic. */
    enum Target {
        QUEUE_A,
        QUEUE_B,
        TOPIC,
        DURABLE,
        SHARED_DURABLE;

        boolean isQueue() {
            return this == QUEUE_A || this == QUEUE_B;
        }

        boolean isDurableSubscription() {
            return this == DURABLE || this == SHARED_DURABLE;
        }
    }

    enum Action {
        /** Sends one message, whose priority is the step's number. */
        SEND,
        OPEN_CONSUMER,
        /** Receives at most the step's number of messages. It opens a consumer if there is none. */
        RECEIVE,
        BROWSE,
        CLOSE_CONSUMER,
        UNSUBSCRIBE,
        /** Acknowledges or commits. */
        ACKNOWLEDGE,
        /** Recovers or rolls back. */
        ROLL_BACK,
        /** Settles with the AMQP 1.0 outcome {@code rejected}. */
        REJECT,
        PREPARE,
        COMMIT_PREPARED,
        ROLL_BACK_PREPARED,
        CLOSE_SESSION,
        RECONNECT,
        /** Sends message groups to two consumers of a separate queue. */
        SHARE_GROUPS,
        /** Sends a scheduled message to a separate queue and waits until it is due. */
        AWAIT_SCHEDULED
    }

    enum Trait {
        NON_PERSISTENT,
        /** A message matches the selector, or a consumer has it. */
        SELECTED,
        GROUPED,
        LARGE,
        /** The time to live ends before the next step, or is shorter than the delay of a scheduled message. */
        EXPIRING,
        LONG_LIVED,
        /** The message is not due before the program ends. */
        SCHEDULED,
        NO_LOCAL,
        ONE_PHASE,
        /** Another connection completes the prepared branch. */
        RECOVERY
    }

    record Step(Action action, int session, Target target, int number, Set<Trait> traits) {

        boolean has(Trait trait) {
            return traits.contains(trait);
        }

        Step without(Trait trait) {
            Set<Trait> rest = EnumSet.noneOf(Trait.class);
            traits.stream().filter(each -> each != trait).forEach(rest::add);
            return new Step(action, session, target, number, rest);
        }

        Step withDefaultPriority() {
            return action == Action.SEND ? new Step(action, session, target, DEFAULT_PRIORITY, traits) : this;
        }

        @Override
        public String toString() {
            String operands = switch (action) {
                case SEND -> " " + target + " priority " + number;
                case RECEIVE -> " " + number + " from " + target;
                case OPEN_CONSUMER, BROWSE, CLOSE_CONSUMER, UNSUBSCRIBE -> " " + target;
                default -> "";
            };
            return ("session " + session + ": " + action + operands + (traits.isEmpty() ? "" : " " + traits))
                    .toLowerCase(Locale.ROOT);
        }
    }

    /** Odd seeds use the configured brokers. */
    static JmsProgram generate(ComparedClient client, long seed) {
        return new Generator(client, seed).program();
    }

    JmsProgram withSteps(List<Step> replacement) {
        return new JmsProgram(client, configured, racing, options, modes, replacement);
    }

    JmsProgram withOptions(List<String> replacement) {
        return new JmsProgram(client, configured, racing, replacement, modes, steps);
    }

    JmsProgram map(UnaryOperator<Step> change) {
        return withSteps(steps.stream().map(change).toList());
    }

    /**
     * Returns the program without expiry, due times and racing priorities. It also omits the options with which a
     * client or the other broker can stall.
     */
    JmsProgram untimed() {
        return new JmsProgram(client, configured, false,
                options.stream().filter(option -> !option.matches("(confirmationWindowSize|.*all=[13]).*")).toList(),
                modes, steps.stream().filter(step -> step.action != Action.AWAIT_SCHEDULED)
                        .map(step -> step.without(Trait.EXPIRING)).toList());
    }

    boolean hasPriorities() {
        return steps.stream().anyMatch(step -> !step.equals(step.withDefaultPriority()));
    }

    @Override
    public String toString() {
        List<String> lines = new ArrayList<>();
        lines.add((configured ? "configured" : "default") + " brokers, sessions " + modes + ", options " + options
                + (racing ? ", racing" : ""));
        for (Step step : steps) {
            lines.add("%2d %s".formatted(lines.size() - 1, step));
        }
        return lines.stream().collect(Collectors.joining("\n  ", "  ", ""));
    }

    /** Each program uses few targets and traits, so that its steps interact. */
    private static final class Generator {

        private final ComparedClient client;
        private final boolean configured;
        private final SplittableRandom random;
        private final List<Mode> modes;
        private final List<Target> targets;
        private final Set<Trait> enabled = EnumSet.of(Trait.ONE_PHASE, Trait.RECOVERY);
        private final boolean priorities;
        private final List<Step> steps = new ArrayList<>();

        Generator(ComparedClient client, long seed) {
            this.client = client;
            configured = (seed & 1) == 1;
            random = new SplittableRandom(seed);
            modes = List.of(pick(client.modes()), pick(client.modes()));
            targets = List.of(Target.QUEUE_A, pick(client.targets()), pick(client.targets())).subList(random.nextInt(2),
                    2 + random.nextInt(2));
            priorities = random.nextInt(3) == 0;
            client.traits().stream().filter(_ -> random.nextInt(3) == 0).forEach(enabled::add);
        }

        JmsProgram program() {
            List<String> options = client.options().stream().filter(_ -> random.nextInt(3) == 0)
                    .map(choices -> pick(List.of(choices.split("\\|")))).toList();
            for (Target target : targets) {
                if (!target.isQueue()) {
                    add(Action.OPEN_CONSUMER, random.nextInt(2), target, 0, Trait.SELECTED, Trait.NO_LOCAL);
                }
            }
            send(1, pick(targets));
            add(Action.ACKNOWLEDGE, 1, Target.QUEUE_A, 0);
            for (int i = random.nextInt(4, 16); i > 0; i--) {
                addSteps(random.nextInt(3) / 2, pick(targets));
            }
            return new JmsProgram(client, configured, priorities && random.nextBoolean(), options, modes, steps);
        }

        private void addSteps(int session, Target target) {
            int choice = random.nextInt(100);
            if (choice < 20) {
                send(session, target);
            } else if (choice < 58) {
                receive(session, target, random.nextInt(1, 4));
                if (random.nextBoolean()) {
                    settle(session);
                }
            } else if (choice < 72) {
                settle(session);
            } else if (choice < 76 && modes.get(session).compareTo(Mode.CLIENT) >= 0) { // enough failures to reach a delivery limit
                for (int i = pick(List.of(2, 3, 4, 11)); i > 0; i--) {
                    receive(session, target, 1);
                    add(Action.ROLL_BACK, session, target, 0);
                }
            } else if (choice < 98) {
                add(pick(List.of(Action.OPEN_CONSUMER, Action.CLOSE_CONSUMER, Action.CLOSE_CONSUMER, Action.BROWSE,
                        Action.CLOSE_SESSION, Action.RECONNECT, Action.UNSUBSCRIBE)), session, target, 0);
            } else if (choice == 98) {
                add(Action.SHARE_GROUPS, session, target, 0);
            } else if (client.traits().contains(Trait.SCHEDULED)) {
                add(Action.AWAIT_SCHEDULED, session, target, 0, Trait.EXPIRING);
            }
        }

        private void send(int session, Target target) {
            for (int i = random.nextInt(1, 5); i > 0; i--) {
                add(Action.SEND, session, target.isQueue() ? target : Target.TOPIC,
                        priorities ? random.nextInt(10) : DEFAULT_PRIORITY, Trait.NON_PERSISTENT, Trait.SELECTED,
                        Trait.GROUPED, Trait.LARGE, Trait.EXPIRING, Trait.LONG_LIVED, Trait.SCHEDULED);
            }
        }

        private void receive(int session, Target target, int messages) {
            add(Action.RECEIVE, session, target, messages, Trait.SELECTED);
        }

        private void settle(int session) {
            List<Action> actions = new ArrayList<>(List.of(Action.ACKNOWLEDGE, Action.ACKNOWLEDGE, Action.ROLL_BACK));
            if (modes.get(session) == Mode.XA) {
                actions.addAll(
                        List.of(Action.PREPARE, Action.PREPARE, Action.COMMIT_PREPARED, Action.ROLL_BACK_PREPARED));
            } else if (modes.get(session) == Mode.CLIENT && client == ComparedClient.AMQP10) {
                actions.add(Action.REJECT);
            }
            Action action = pick(actions);
            switch (action) {
                case COMMIT_PREPARED, ROLL_BACK_PREPARED -> {
                    add(Action.PREPARE, session, Target.QUEUE_A, 0);
                    add(action, session, Target.QUEUE_A, 0, Trait.RECOVERY);
                }
                case ACKNOWLEDGE -> add(action, session, Target.QUEUE_A, 0, Trait.ONE_PHASE);
                default -> add(action, session, Target.QUEUE_A, 0);
            }
        }

        private void add(Action action, int session, Target target, int number, Trait... possible) {
            Set<Trait> traits = EnumSet.noneOf(Trait.class);
            for (Trait trait : possible) {
                if (enabled.contains(trait) && random.nextInt(5) < 2) {
                    traits.add(trait);
                }
            }
            steps.add(new Step(action, session, target, number, traits));
        }

        private <T> T pick(List<T> choices) {
            return choices.get(random.nextInt(choices.size()));
        }
    }
}
