package io.sluicemq.protocol.amqp10.terminus;

import io.sluicemq.base.LoopOwned;
import org.apache.qpid.protonj2.types.messaging.DeleteOnClose;
import org.apache.qpid.protonj2.types.messaging.DeleteOnNoLinks;
import org.apache.qpid.protonj2.types.messaging.LifetimePolicy;
import org.apache.qpid.protonj2.types.messaging.TerminusExpiryPolicy;

/** A dynamic node (part 3, §3.5.10): a temporary queue or topic, with a count of the local links that use it. */
@LoopOwned
final class TemporaryDestination {

    /** When the node is deleted. It never outlives its connection. */
    enum Lifetime {
        /** With the link that created it. */
        CREATING_LINK(DeleteOnClose.getInstance()),
        /** With the last link of its connection that uses it. */
        ANY_LINK(DeleteOnNoLinks.getInstance());

        private final LifetimePolicy policy;

        Lifetime(LifetimePolicy policy) {
            this.policy = policy;
        }

        LifetimePolicy policy() {
            return policy;
        }
    }

    private final String name;
    private final boolean topic;
    private final Lifetime lifetime;
    private final LinkKey creator;
    private int links;
    /** References from the creating link: normally one, briefly two while it reattaches. */
    private int creatingLinks;

    TemporaryDestination(String name, boolean topic, Lifetime lifetime, LinkKey creator) {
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

    Lifetime lifetime() {
        return lifetime;
    }

    /** Adds a reference from a link. */
    LinkRef link(LinkKey key, TerminusExpiryPolicy expiry) {
        boolean creating = key.equals(creator);
        links++;
        if (creating) {
            creatingLinks++;
        }
        return new LinkRef(this, creating, expiry);
    }

    /** One link's reference to the node. */
    @LoopOwned
    static final class LinkRef {

        private final TemporaryDestination node;
        private final boolean creating;
        private final TerminusExpiryPolicy expiry;
        private boolean ended;

        LinkRef(TemporaryDestination node, boolean creating, TerminusExpiryPolicy expiry) {
            this.node = node;
            this.creating = creating;
            this.expiry = expiry;
        }

        TemporaryDestination node() {
            return node;
        }

        /** Releases the reference if the terminus expires; returns whether the node must now be deleted. */
        boolean expires(LinkEndCause cause) {
            if (ended || !cause.expires(expiry)) {
                return false;
            }
            release();
            return node.lifetime == Lifetime.CREATING_LINK ? creating && node.creatingLinks == 0 : node.links == 0;
        }

        void release() {
            ended = true;
            node.links--;
            if (creating) {
                node.creatingLinks--;
            }
        }
    }
}
