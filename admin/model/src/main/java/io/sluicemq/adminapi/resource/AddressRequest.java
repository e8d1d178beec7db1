package io.sluicemq.adminapi.resource;

import io.sluicemq.adminapi.AllowedValues;
import io.sluicemq.adminapi.RabbitMqRequest;
import java.util.List;

/** Declares an address, or adds routing types to it. */
@RabbitMqRequest
public record AddressRequest(@AllowedValues({"anycast", "multicast"}) List<String> routingTypes) {}
