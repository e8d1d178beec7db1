package io.sluicemq.security;

import io.sluicemq.api.Authenticator.Peer;
import io.sluicemq.base.Published;
import java.util.ArrayList;
import java.util.List;
import javax.naming.InvalidNameException;
import javax.naming.ldap.LdapName;
import javax.naming.ldap.Rdn;
import javax.security.auth.x500.X500Principal;

/**
 * SASL EXTERNAL (RFC 4422 appendix A). The user name is the common name (CN) of the verified TLS client certificate,
 * whose subject must have exactly one.
 */
final class ExternalMechanism implements Mechanism {

    private final Published<Users> users;
    private final Peer peer;

    /** The peer must have a certificate. */
    ExternalMechanism(Published<Users> users, Peer peer) {
        this.users = users;
        this.peer = peer;
    }

    @Override
    public Judgement next(byte[] response) {
        if (response == null) {
            return Mechanism.yourTurn();
        }
        String name = commonName(peer.certificate());
        String actsAs = Credentials.text(response, 0, response.length);
        if (!actsAs.isEmpty() && !actsAs.equals(name)) {
            throw new Refusal(name, "authorization identity differs from the user name");
        }
        User user = users.get().find(name);
        if (user == null) {
            throw new Refusal(name, "unknown user");
        }
        return Judgement.success(user.admit(peer));
    }

    private static String commonName(X500Principal subject) {
        List<String> names = new ArrayList<>();
        try {
            for (Rdn part : new LdapName(subject.getName(X500Principal.RFC2253)).getRdns()) {
                if (part.size() == 1 && part.getType().equalsIgnoreCase("CN")
                        && part.getValue() instanceof String name) {
                    names.add(name);
                }
            }
        } catch (InvalidNameException e) {
            throw new Refusal(null, "cannot parse the client certificate subject");
        }
        if (names.size() != 1) {
            throw new Refusal(null, "client certificate must have one common name, but has " + names.size());
        }
        return names.getFirst();
    }
}
