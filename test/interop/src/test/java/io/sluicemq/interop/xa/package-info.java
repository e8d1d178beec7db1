/** XA recovery by a transaction manager and by operators. */
package io.sluicemq.interop.xa;
