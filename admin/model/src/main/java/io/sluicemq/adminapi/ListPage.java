package io.sluicemq.adminapi;

import java.util.List;

/**
 * One page of a list.
 *
 * @param filteredCount the items that match the filter, on all pages
 * @param totalCount the items without the filter
 */
public record ListPage<T>(
        int page, int pageSize, int pageCount, int itemCount, int filteredCount, int totalCount, List<T> items) {}
