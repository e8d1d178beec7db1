package io.sluicemq.management.http.route;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;
import java.util.function.Predicate;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/** Filters, sorts and paginates a list according to a request's query. Thread-safe once its keys are registered. */
public final class ListPaginator<T> {

    public static final int MAX_UNPAGED = 20_000;

    private static final int MAX_PAGE_SIZE = 500;
    private static final int DEFAULT_PAGE_SIZE = 100;
    private static final int MAX_PAGES = 1_000_000;

    private final Function<T, String> name;
    private final Map<String, Function<T, Comparable<?>>> keys = new LinkedHashMap<>();
    private final Comparator<T> natural;

    /**
     * @param name extracts the value to filter on
     * @param natural the default order; must be total
     */
    public ListPaginator(Function<T, String> name, Comparator<T> natural) {
        this.name = name;
        this.natural = natural;
    }

    /** Registers a sortable column. Nulls sort first. */
    public ListPaginator<T> key(String column, Function<T, Comparable<?>> value) {
        keys.put(column, value);
        return this;
    }

    public Function<T, Comparable<?>> key(String column) {
        return Objects.requireNonNull(keys.get(column));
    }

    public boolean hasKey(String column) {
        return keys.containsKey(column);
    }

    public record Page<T>(List<T> items, int total, int filtered, int number, int size) {

        boolean isUnpaged() {
            return size == 0;
        }

        public <R> Page<R> of(List<R> others) {
            return new Page<>(others, total, filtered, number, size);
        }

        /** Writes an array, wrapped in page metadata if paginated. Serializes row by row to limit memory use. */
        public ApiResponse toResponse(Function<T, ObjectNode> row, ColumnSelection columns) {
            return ApiResponse.streamedJson(out -> write(out, each -> columns.project(row.apply(each))));
        }

        private void write(OutputStream out, Function<T, JsonNode> row) throws IOException {
            if (!isUnpaged()) {
                byte[] head = ApiJson.bytes(ApiJson.object()
                        .put("page", number)
                        .put("page_size", size)
                        .put("page_count", Math.max(1, (filtered + size - 1) / size))
                        .put("item_count", items.size())
                        .put("filtered_count", filtered)
                        .put("total_count", total));
                out.write(head, 0, head.length - 1); // omit the closing brace
                out.write(",\"items\":".getBytes(StandardCharsets.UTF_8));
            }
            ApiJson.writeArray(out, items, row);
            if (!isUnpaged()) {
                out.write('}');
            }
        }
    }

    /** Responds with the requested page and columns. */
    public ApiResponse respond(ApiRequest call, List<T> all, Function<T, ObjectNode> row) {
        return page(call, all).toResponse(row, ColumnSelection.of(call));
    }

    public Page<T> page(ApiRequest call, List<T> all) {
        Predicate<String> filter = NameFilter.of(call.query("name"), call.flag("use_regex"));
        List<T> found = all.stream().filter(each -> filter.test(name.apply(each))).sorted(order(call)).toList();
        if (call.query("page") == null) {
            if (found.size() > MAX_UNPAGED) {
                throw ApiException.badRequest(
                        found.size() + " results exceed the limit of " + MAX_UNPAGED
                                + " per response; use page and page_size, or filter by name");
            }
            return new Page<>(found, all.size(), found.size(), 1, 0);
        }
        int number = call.number("page", 1, MAX_PAGES, 1);
        int size = call.number("page_size", 1, MAX_PAGE_SIZE, DEFAULT_PAGE_SIZE);
        long from = Math.min(found.size(), (number - 1L) * size);
        if (number > 1 && from >= found.size()) {
            throw ApiException.badRequest("page " + number + " is out of range");
        }
        return new Page<>(
                found.subList((int) from, (int) Math.min(found.size(), from + size)), all.size(), found.size(), number,
                size);
    }

    public Comparator<T> order(ApiRequest call) {
        String column = call.query("sort");
        if (column == null) {
            return natural;
        }
        Function<T, Comparable<?>> key = keys.get(column);
        if (key == null) {
            throw ApiException.badRequest(
                    "sort is '" + column + "': expected one of " + String.join(", ", keys.keySet()));
        }
        Comparator<T> by = (a, b) -> compare(key.apply(a), key.apply(b));
        return (call.flag("sort_reverse") ? by.reversed() : by).thenComparing(natural);
    }

    @SuppressWarnings("unchecked") // a column's values are of one type
    private static int compare(Comparable<?> a, Comparable<?> b) {
        if (a == null || b == null) {
            return Boolean.compare(a != null, b != null);
        }
        return ((Comparable<Object>) a).compareTo(b);
    }
}
