package io.sluicemq.adminapi.administration;

import java.util.List;

/** The authenticated user, whose only tag is its role. */
public record CurrentUser(String name, List<String> tags) {}
