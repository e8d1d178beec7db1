package io.sluicemq.broker.engine;

import io.sluicemq.broker.flow.Account;
import io.sluicemq.broker.flow.Ticket;
import io.sluicemq.broker.queue.Queue;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** Read-only access to the engine's internals between loop iterations. */
public final class EngineView {

    private final BrokerEngine engine;
    /** Null until a client has connected. */
    private VirtualHost host;

    /** @param engine has one virtual host */
    public EngineView(BrokerEngine engine) {
        this.engine = engine;
    }

    private VirtualHost host() {
        for (int i = 0; host == null && i < engine.loops(); i++) {
            for (ConnectedClient client : engine.context(i).clients) {
                host = client.host();
            }
        }
        return host;
    }

    public List<Queue> queues() {
        List<Queue> all = new ArrayList<>();
        for (int i = 0; i < engine.loops(); i++) {
            all.addAll(engine.context(i).queues);
        }
        return all;
    }

    /** The exchange accounts; empty until a client has connected. */
    public Collection<Account> exchanges() {
        return host() == null ? List.of() : host().exchangeAccounts().values();
    }

    /** The virtual host's account; null if it has none or no client has connected. */
    public Account virtualHost() {
        return host() == null ? null : host().account();
    }

    /** The bytes and messages reserved in the account as producer credit. */
    public long[] credit(Account account) {
        long[] sum = {0, 0};
        for (int i = 0; i < engine.loops(); i++) {
            long[] held = engine.context(i).credits.heldIn(account);
            sum[0] += held[0];
            sum[1] += held[1];
        }
        return sum;
    }

    public boolean waitsForLog() {
        for (int i = 0; i < engine.loops(); i++) {
            if (engine.context(i).isParking()) {
                return true;
            }
        }
        return false;
    }

    /** Whether dead-lettering from the queue waits for address or journal capacity. */
    public boolean lettersWait(Queue queue) {
        return host() != null && host().effects(queue.loop().index()).deadLettersWait(queue);
    }

    /**
     * A request waiting for address capacity.
     *
     * @param holder identifies the request at gates
     * @param internal whether it is a dead-lettered message
     * @param publishes its message count; 0 for a credit request
     * @param bytes its message memory
     * @param behind whether it has a predecessor
     * @param mustBeBehind whether an earlier request of its producer is blocked on one of its queues
     */
    public record Waiting(
            Ticket.Holder holder,
            boolean internal,
            Set<String> queues,
            Set<Account> accounts,
            int publishes,
            long bytes,
            boolean behind,
            boolean mustBeBehind,
            boolean aside) {

        public String connection() {
            return holder.connection();
        }

        public String producer() {
            return holder.producer();
        }
    }

    /** All blocked requests, in order per producer. Call only when all loops are idle. */
    public List<Waiting> waiting() {
        List<Waiting> all = new ArrayList<>();
        for (int i = 0; i < engine.loops(); i++) {
            engine.context(i).clients.forEach(client -> add(client.entrance(), all));
            if (host() != null) {
                add(host().effects(i).entrance(), all);
            }
        }
        return all;
    }

    /** One client's blocked requests. Call between iterations or on the client's loop. */
    public List<Waiting> waiting(String connection) {
        List<Waiting> all = new ArrayList<>();
        for (int i = 0; i < engine.loops(); i++) {
            for (ConnectedClient client : engine.context(i).clients) {
                if (client.toString().equals(connection)) {
                    add(client.entrance(), all);
                }
            }
        }
        return all;
    }

    private void add(Entrance entrance, List<Waiting> all) {
        Map<Lane, Set<QueueProxy>> before = new IdentityHashMap<>();
        for (Waiter waiter : entrance.waiting()) {
            Arrival arrival = waiter.arrival();
            Set<String> queues = new HashSet<>();
            Set<Account> accounts = new HashSet<>();
            exchanges().stream().filter(each -> arrival.commonMessages(each) > 0).forEach(accounts::add);
            Set<QueueProxy> taken = before.computeIfAbsent(waiter.lane(), lane -> new HashSet<>());
            boolean mustBeBehind = false;
            for (QueueProxy target : arrival.targets()) {
                Account account = target.queue().account();
                queues.add(target.queue().name());
                accounts.add(account);
                if (account.parent() != null) {
                    accounts.add(account.parent());
                }
                mustBeBehind |= !taken.add(target);
            }
            all.add(new Waiting(
                    waiter, entrance.isInternal(), queues, accounts, arrival.publishes(), arrival.memoryBytes(),
                    waiter.isBehind(),
                    mustBeBehind,
                    waiter.mayTry()));
        }
    }

    public BrokerCounters counters() {
        Tally sum = new Tally();
        for (int i = 0; i < engine.loops(); i++) {
            sum.add(engine.context(i).tally);
        }
        return sum.toCounters();
    }
}
