package io.sluicemq.management.http.route;

/** A response of {@link ListPaginator}, whose rows have the type {@code R}. */
public record ListResponse<R>(ApiResponse response) {}
