package io.sluicemq.api.value;

import java.util.List;

/** An array of values of one type, as distinct from a list. The elements must not be modified. */
public record Array(List<?> elements) {}
