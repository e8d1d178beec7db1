/** JMS message selectors (Jakarta Messaging §3.8), compiled once and evaluated on any event loop. */
@NullMarked
package io.sluicemq.selector;

import org.jspecify.annotations.NullMarked;
