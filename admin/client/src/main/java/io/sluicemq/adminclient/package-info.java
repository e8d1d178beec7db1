/** The client of the admin socket, which needs no class of the HTTP server. */
@NullMarked
package io.sluicemq.adminclient;

import org.jspecify.annotations.NullMarked;
