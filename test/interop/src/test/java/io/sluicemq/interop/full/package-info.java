/** Full addresses with real clients: blocking, notifications, isolation of other traffic and message safety. */
package io.sluicemq.interop.full;
