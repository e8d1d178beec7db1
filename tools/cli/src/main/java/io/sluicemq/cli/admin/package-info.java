/** Commands that inspect and administer a running broker over HTTP or its admin socket. */
@NullMarked
package io.sluicemq.cli.admin;

import org.jspecify.annotations.NullMarked;
