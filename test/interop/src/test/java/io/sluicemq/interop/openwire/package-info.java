/** OpenWire features beyond the contract suite, with the ActiveMQ client. */
package io.sluicemq.interop.openwire;
