/** The JMS rules that all protocols share: selector fields, the user ID, message groups and delivery delays. */
@NullMarked
package io.sluicemq.protocol.common.jms;

import org.jspecify.annotations.NullMarked;
