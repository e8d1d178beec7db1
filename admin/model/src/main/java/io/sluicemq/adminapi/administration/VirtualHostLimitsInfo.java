package io.sluicemq.adminapi.administration;

import java.util.Map;

/** The limits of a virtual host, by key. */
public record VirtualHostLimitsInfo(String vhost, Map<String, Long> value) {}
