package io.sluicemq.simulation.drain;

import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The tenants of one run, in the order in which they fill the brokers.
 *
 * @param brokers 2 if bridges link the virtual hosts {@code /} of two brokers in both directions, and otherwise 1
 * @param restarts whether a broker crashes when it is full, or while it drains
 * @param fansOut whether one producer fills the queues of each tenant through a fanout exchange
 */
record DrainPlan(int brokers, int loops, int memoryBytes, boolean restarts, boolean fansOut, List<Tenant> tenants,
        Set<Habit> habits) {

    DrainPlan(int brokers, int loops, int memoryBytes, boolean restarts, boolean fansOut, List<Tenant> tenants) {
        this(brokers, loops, memoryBytes, restarts, fansOut, tenants, Set.of());
    }

    static final int LARGEST_STORED_SEND_BYTES = DrainSimulation.JOURNAL_CAPACITY_BYTES / 100;

    /** The limit that blocks the outside producers of a tenant. */
    enum Limit {
        /** The shares of the disk. */
        DISK,
        /** The shares of message memory, once the transient messages can no longer be paged out. */
        MEMORY,
        /** Nothing, but its consumers take all the memory for unacknowledged messages. */
        UNACKNOWLEDGED,
        /** A {@code block} limit on each queue. Its workers form no cycle, which would be the operator's error. */
        ADDRESS,
        /** A {@code reject-publish} length limit on each queue. */
        LENGTH,
        /** The size of its virtual host, which makes a cycle of every send outside the consumer's transaction. */
        VIRTUAL_HOST
    }

    /** When the workers of a queue subscribe and work. */
    enum Presence {
        /** They connect when the brokers are full. */
        AWAY,
        /** They hold their deliveries until the brokers are full. */
        PAUSED,
        /** They work from the start, but more slowly than the producers. */
        SLOW,
        /** They connect only after all other queues have drained. */
        FORGOTTEN,
        /** They hold their deliveries until all other queues have drained. */
        HUNG;

        boolean drainsFirst() {
            return this != FORGOTTEN && this != HUNG;
        }
    }

    /** The order of a worker's send and its acknowledgement. */
    enum Style {
        /** It awaits the confirm, and then acknowledges. */
        CONFIRM,
        /** The same, for up to 16 jobs at once. */
        CONCURRENT,
        /** It acknowledges as soon as it has written the message. */
        NO_CONFIRM,
        /** It commits the sends and the acknowledgements of a batch together. */
        TRANSACTION,
        /** It commits the send, and then acknowledges. */
        TRANSACTED_SEND,
        /** It acknowledges before it sends, as Celery does. */
        ACKNOWLEDGE_FIRST,
        /** It awaits the reply to its message, and then acknowledges. */
        REQUEST
    }

    /** The connection on which a worker sends. */
    enum SendConnection {
        SAME, OWN, SHARED
    }

    /** How the broker stops a producer. */
    enum Flow {
        /** It pauses reading, as for STOMP and pika. */
        READ_PAUSE,
        /** It sends {@code channel.flow}. */
        SIGNAL,
        /** It withholds the acknowledgements of a window, as for OpenWire. */
        WINDOW,
        /** It withholds and revokes link credit, as for AMQP 1.0. */
        CREDIT,
        /** It withholds credit from a client whose requests time out, as for Core. */
        IRREVOCABLE_CREDIT
    }

    /** The action of a worker on the first delivery of each job, and on the second of every third job. */
    enum Retry {
        NONE,
        /** It rejects the job, which returns through a queue with a time to live. */
        DEAD_LETTER,
        /** The same, with the strategy {@code at-least-once}. */
        DEAD_LETTER_AT_LEAST_ONCE,
        /** It returns the job, which has a redelivery delay. */
        REDELIVERY
    }

    /** @param host the source address of its connections */
    record Identity(String virtualHost, String user, String application, String host) {

        /** Describes an application on a host of its own. */
        Identity(String virtualHost, String user, String application) {
            this(virtualHost, user, application, application);
        }
    }

    /** How all clients of a run behave. */
    enum Habit {
        /** Each connection of a worker has a name of its own, and all clients share a host. */
        SEVERAL_NAMES,
        /** The producers that were blocked last keep sending until the workers have processed all earlier jobs. */
        PRODUCERS_NEVER_STOP
    }

    /** @param maxBytes the producers stop here, unless the broker blocks them earlier */
    record Tenant(Identity owner, Limit limit, int jobBytes, long maxBytes, Flow flow, List<Stage> stages) {

        List<String> filledQueues() {
            return stages.stream().filter(Stage::filled).map(Stage::queue).toList();
        }

        /** Returns the fanout exchange to which the {@link #filledQueues} are bound. */
        String exchange() {
            return "into." + filledQueues().getFirst();
        }
    }

    /**
     * A queue with its workers.
     *
     * @param broker the broker of the workers
     * @param filled whether an outside producer publishes to it
     * @param output null if the workers send nothing
     */
    record Stage(String queue, int broker, boolean filled, Presence presence, Retry retry, Workers workers,
            @Nullable Output output) {

        String retryQueue() {
            return "retry." + queue;
        }

        /** Returns the fanout exchange to which the workers send. */
        String exchange() {
            return "from." + queue;
        }

        boolean deadLetters() {
            return retry == Retry.DEAD_LETTER || retry == Retry.DEAD_LETTER_AT_LEAST_ONCE;
        }
    }

    /**
     * @param prefetch 0 for no limit
     * @param linkCredit whether the consumer renews its credit instead of stating its prefetch
     * @param batch the number of jobs that it acknowledges together
     */
    record Workers(Identity identity, int count, int prefetch, boolean linkCredit, int batch) {}

    /**
     * @param period one in this many jobs sends a message
     * @param percent the size of all copies, relative to the job; 0 for a body of 100 bytes
     * @param delayMillis 0 unless the exchange is a delayed one
     */
    record Output(List<String> targets, Style style, SendConnection connection, Flow flow, int period, int percent,
            int delayMillis, boolean persistent) {}

    /** Returns the most that a worker may send between two acknowledgements, as the reference on flow control states it. */
    int coveredBytes() {
        return Math.min(LARGEST_STORED_SEND_BYTES, memoryBytes / 50);
    }

    List<Stage> stages() {
        return tenants.stream().flatMap(tenant -> tenant.stages.stream()).toList();
    }
}
