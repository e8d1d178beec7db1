/** What every route of the HTTP API uses: requests, responses, errors, routing, pagination and JSON. */
@NullMarked
package io.sluicemq.management.http.route;

import org.jspecify.annotations.NullMarked;
