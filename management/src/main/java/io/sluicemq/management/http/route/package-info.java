/** What every route of the HTTP API uses: requests, responses, errors, routing, pagination and JSON. */
package io.sluicemq.management.http.route;
