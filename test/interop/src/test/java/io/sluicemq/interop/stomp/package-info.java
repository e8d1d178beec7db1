/** The dialects, the flow control and the framing of STOMP, and WebSocket. */
package io.sluicemq.interop.stomp;
