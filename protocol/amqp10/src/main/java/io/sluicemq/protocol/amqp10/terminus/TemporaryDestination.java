package io.sluicemq.protocol.amqp10.terminus;

import io.sluicemq.base.LoopOwned;
import org.apache.qpid.protonj2.types.messaging.DeleteOnClose;
import org.apache.qpid.protonj2.types.messaging.LifetimePolicy;
import org.apache.qpid.protonj2.types.messaging.TerminusExpiryPolicy;

/** A dynamic node (part 3, §3.5.10): a temporary queue or topic, with a count of the local links that use it. */
@LoopOwned
final class TemporaryDestination {

    private final String name;
    private final boolean topic;
    /**
     * When the node is deleted: with the link that created it (delete-on-close), or with the last link of its
     * connection that uses it (delete-on-no-links). It never outlives its connection.
     */
    private final LifetimePolicy lifetime;

    private final LinkKey creator;
    private int links;
    /** References from the creating link: normally one, briefly two while it reattaches. */
    private int creatingLinks;

    TemporaryDestination(String name, boolean topic, LifetimePolicy lifetime, LinkKey creator) {
        this.name = name;
        this.topic = topic;
        this.lifetime = lifetime;
        this.creator = creator;
    }

    String name() {
        return name;
    }

    boolean isTopic() {
        return topic;
    }

    LifetimePolicy lifetime() {
        return lifetime;
    }

    /** Adds a reference from a link. */
    LinkRef link(LinkKey key, TerminusExpiryPolicy expiry) {
        boolean creating = key.equals(creator);
        links++;
        if (creating) {
            creatingLinks++;
        }
        return new LinkRef(creating, expiry);
    }

    /** One link's reference to the node. */
    @LoopOwned
    final class LinkRef {

        private final boolean creating;
        private final TerminusExpiryPolicy expiry;
        private boolean ended;

        LinkRef(boolean creating, TerminusExpiryPolicy expiry) {
            this.creating = creating;
            this.expiry = expiry;
        }

        TemporaryDestination node() {
            return TemporaryDestination.this;
        }

        /** Releases the reference if the terminus expires; returns whether the node must now be deleted. */
        boolean expires(LinkEndCause cause) {
            if (ended || !cause.expires(expiry)) {
                return false;
            }
            release();
            return lifetime instanceof DeleteOnClose ? creating && creatingLinks == 0 : links == 0;
        }

        void release() {
            ended = true;
            links--;
            if (creating) {
                creatingLinks--;
            }
        }
    }
}
