/** The accounts of the resources that messages occupy: the capacity of addresses, memory and disk. */
@NullMarked
package io.sluicemq.broker.resource;

import org.jspecify.annotations.NullMarked;
