package io.sluicemq.api.value;

/** A Unicode character. The value comes from a client and may not be a valid code point. */
public record CodePoint(int value) {}
