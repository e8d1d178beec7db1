package io.sluicemq.api.users;

/** An account holds permissions, an admin role and limits. Only a user has credentials and belongs to groups. */
public enum AccountKind {
    USER,
    GROUP;

    public String label() {
        return this == USER ? "user" : "group";
    }

    /** Returns, for example, {@code group 'devices'}. */
    public String describe(String name) {
        return label() + " '" + name + "'";
    }
}
