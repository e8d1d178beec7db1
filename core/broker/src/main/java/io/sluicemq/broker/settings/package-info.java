/** Address settings and policies: the limits and rules that apply to a queue, exchange or topic. */
@NullMarked
package io.sluicemq.broker.settings;

import org.jspecify.annotations.NullMarked;
