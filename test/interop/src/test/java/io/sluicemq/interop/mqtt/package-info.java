/** Tests of MQTT. */
package io.sluicemq.interop.mqtt;
