package io.sluicemq.architecture.samples.names;

/** Has a forbidden name prefix. */
abstract class AbstractQueue {}
