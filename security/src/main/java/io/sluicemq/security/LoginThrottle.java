package io.sluicemq.security;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.sluicemq.api.auth.Authenticator.Peer;
import java.net.InetAddress;
import java.nio.ByteBuffer;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLongArray;
import org.jspecify.annotations.Nullable;

/**
 * Slows down password guessing by tracking recent login failures. Lock-free.
 * <ul>
 * <li>After too many failures from an address (for IPv6, a /64 prefix; loopback included), its logins are rejected even
 * with the correct password, so that an attacker cannot recognize it.
 * <li>After too many failures for a user name, its logins are delayed, which locks no one out.
 * <li>An address and name pair that has logged in before is limited only by its own failures, so one bad client behind
 * a gateway does not lock out the others.
 * </ul>
 *
 * <p>Each limit is a leaky bucket in a fixed-size table. Slots are chosen by a hash with a per-process key, so a peer
 * cannot provoke collisions.
 */
final class LoginThrottle {

    enum Decision {
        ALLOW, DELAY, REJECT
    }

    private static final int SLOTS = 1 << 14;
    private static final byte[] KEY = DecoyScramKeyGenerator.newSecret();
    private static final String PAIR = "pair\0";
    private static final int IPV6_PREFIX_BYTES = 8;

    /** The time at which each bucket will be empty, in nanoseconds; 0 if unused. */
    private final AtomicLongArray sources = new AtomicLongArray(SLOTS);

    private final AtomicLongArray names = new AtomicLongArray(SLOTS);
    private final AtomicLongArray pairs = new AtomicLongArray(SLOTS);
    /** Hashes of the address and name pairs that have logged in. */
    private final AtomicLongArray known = new AtomicLongArray(SLOTS);

    private final long leakNanos;
    private final long fullNanos;

    /** {@code perMinute} is both the burst size and the rate for an address. A user name is allowed ten times that. */
    LoginThrottle(int perMinute) {
        this.leakNanos = TimeUnit.MINUTES.toNanos(1) / perMinute;
        this.fullNanos = TimeUnit.MINUTES.toNanos(1);
    }

    Decision decide(Peer peer, String user, long nowNanos) {
        long source = hash("source\0" + source(peer));
        long pair = hash(PAIR + source(peer) + '\0' + user);
        if (known.get(slot(pair)) == pair) {
            return isFull(pairs, pair, leakNanos, nowNanos) ? Decision.REJECT : Decision.ALLOW;
        }
        if (isFull(sources, source, leakNanos, nowNanos)) {
            return Decision.REJECT;
        }
        return isFull(names, hash("name\0" + user), leakNanos / 10, nowNanos) ? Decision.DELAY : Decision.ALLOW;
    }

    /** Records a failure. {@code user} is null if the peer sent no name. */
    void onFailure(Peer peer, @Nullable String user, long nowNanos) {
        add(sources, hash("source\0" + source(peer)), leakNanos, nowNanos);
        if (user != null) {
            add(names, hash("name\0" + user), leakNanos / 10, nowNanos);
            add(pairs, hash(PAIR + source(peer) + '\0' + user), leakNanos, nowNanos);
        }
    }

    void onSuccess(Peer peer, String user) {
        long pair = hash(PAIR + source(peer) + '\0' + user);
        known.set(slot(pair), pair);
    }

    /** Returns whether one more failure, which takes {@code leak} nanoseconds to drain, would overflow the bucket. */
    private boolean isFull(AtomicLongArray buckets, long hash, long leak, long nowNanos) {
        long until = buckets.get(slot(hash));
        return until != 0 && until - nowNanos > fullNanos - leak;
    }

    private void add(AtomicLongArray buckets, long hash, long leak, long nowNanos) {
        buckets.updateAndGet(slot(hash), until -> {
            long from = until == 0 || until - nowNanos < 0 ? nowNanos : until;
            long next = Math.min(from - nowNanos + leak, 2 * fullNanos) + nowNanos;
            return next == 0 ? 1 : next;
        });
    }

    private static int slot(long hash) {
        return (int) (hash >>> 32) & SLOTS - 1;
    }

    private static long hash(String text) {
        return ByteBuffer.wrap(ScramHash.SHA_256.hmac(KEY, text.getBytes(UTF_8))).getLong();
    }

    /** Returns the peer's IPv4 address or IPv6 prefix, without the port. */
    private static String source(Peer peer) {
        String address = peer.address();
        int port = address.lastIndexOf(':');
        String host = port < 0 ? address : address.substring(0, port);
        if (!host.startsWith("[")) {
            return host;
        }
        try {
            byte[] bytes = InetAddress.ofLiteral(host.substring(1, host.length() - 1)).getAddress();
            return bytes.length == 4 ? host : new String(bytes, 0, IPV6_PREFIX_BYTES, ISO_8859_1);
        } catch (IllegalArgumentException e) {
            return host; // tests use addresses that are not IP literals
        }
    }
}
