package io.sluicemq.api.link;

/**
 * A queue's messages that a link has sent and whose outcome is unknown. No consumer receives them.
 *
 * @param sinceMillis when the link ended or the broker started, in epoch milliseconds
 */
public record InDoubtMessages(
        String virtualHost, String queue, String link, String peerNode, int messages, long sinceMillis) {}
