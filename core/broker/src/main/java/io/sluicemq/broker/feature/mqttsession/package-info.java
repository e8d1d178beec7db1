/** The state of MQTT: resumable sessions, wills and retained messages. Start at {@code ClientSessionRegistry}. */
@NullMarked
package io.sluicemq.broker.feature.mqttsession;

import org.jspecify.annotations.NullMarked;
