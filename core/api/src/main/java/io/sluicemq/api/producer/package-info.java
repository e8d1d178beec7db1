/** Producers, their credit and the reasons for which they are blocked. */
@NullMarked
package io.sluicemq.api.producer;

import org.jspecify.annotations.NullMarked;
