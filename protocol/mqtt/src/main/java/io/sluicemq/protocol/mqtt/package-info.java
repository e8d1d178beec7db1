/** MQTT 3.1, 3.1.1 and 5. */
@NullMarked
package io.sluicemq.protocol.mqtt;

import org.jspecify.annotations.NullMarked;
