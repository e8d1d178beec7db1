/** The data directory: format check, locking, opening the journal, quarantine, repair and backup. */
@NullMarked
package io.sluicemq.datadir;

import org.jspecify.annotations.NullMarked;
