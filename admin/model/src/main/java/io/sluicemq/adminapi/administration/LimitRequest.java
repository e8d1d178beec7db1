package io.sluicemq.adminapi.administration;

import io.sluicemq.adminapi.AllowedRange;
import io.sluicemq.adminapi.RabbitMqRequest;

/** Sets a limit. A negative value means unlimited. */
@RabbitMqRequest
public record LimitRequest(@AllowedRange(min = Long.MIN_VALUE, max = Long.MAX_VALUE - 1) long value) {}
