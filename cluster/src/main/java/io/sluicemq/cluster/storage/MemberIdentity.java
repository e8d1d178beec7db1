package io.sluicemq.cluster.storage;

import java.util.UUID;

/**
 * The cluster and member that a data directory belongs to.
 *
 * @param memberId the node name, {@code @} and a random suffix, so that a node that lost its data is a new member
 */
public record MemberIdentity(UUID clusterId, String memberId, Stage stage) {
    /** Records an incomplete operation, so that a crash during it is not mistaken for corruption. */
    public enum Stage {
        FOUNDING,
        JOINING,
        MEMBER
    }

    public static MemberIdentity create(UUID clusterId, String node, Stage stage) {
        return new MemberIdentity(clusterId, node + "@" + UUID.randomUUID().toString().substring(24), stage);
    }

    public static String nodeOf(String memberId) {
        return memberId.substring(0, memberId.lastIndexOf('@'));
    }

    public String node() {
        return nodeOf(memberId);
    }

    /** Returns the identity after forced recovery. The new cluster ID keeps the first half of the old one. */
    public MemberIdentity recovered() {
        UUID successor = new UUID(clusterId.getMostSignificantBits(), UUID.randomUUID().getLeastSignificantBits());
        return create(successor, node(), Stage.MEMBER);
    }

    /** Returns whether a cluster is this one, or is connected to it by forced recovery. */
    public boolean isRelatedTo(String otherClusterId) {
        return otherClusterId.regionMatches(0, clusterId.toString(), 0, "00000000-0000-0000".length());
    }

    public MemberIdentity asMember() {
        return new MemberIdentity(clusterId, memberId, Stage.MEMBER);
    }
}
