package io.sluicemq.adminapi.resource;

/** The XA branch that an operator has completed or forgotten. */
public record ResolvedBranch(String xid) {}
