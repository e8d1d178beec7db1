/** The view of a queue that the accounts of memory and disk need, and the marks that they leave on it. */
@NullMarked
package io.sluicemq.broker.resource.container;

import org.jspecify.annotations.NullMarked;
