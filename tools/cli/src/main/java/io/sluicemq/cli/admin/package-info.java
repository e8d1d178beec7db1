/** Commands that inspect and administer a running broker over HTTP or its admin socket. */
package io.sluicemq.cli.admin;
