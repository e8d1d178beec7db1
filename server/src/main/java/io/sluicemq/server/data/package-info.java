/** The data directory: format check, locking and opening the journal. */
package io.sluicemq.server.data;
