/** The data directory: format check, locking, opening the journal, quarantine, repair and backup. */
package io.sluicemq.server.data;
