package io.sluicemq.management.http.route;

import java.util.ArrayList;
import java.util.List;
import java.util.function.BiConsumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.node.ObjectNode;

/**
 * Converts items to JSON rows and computes only the selected columns, because monitoring tools request a few columns of
 * many items. Thread-safe once its columns are added.
 */
public final class RowMapper<T> implements Function<T, ObjectNode> {

    private final ColumnSelection selection;
    private final List<BiConsumer<T, ObjectNode>> writers = new ArrayList<>();

    public RowMapper(ColumnSelection selection) {
        this.selection = selection;
    }

    /** @param value returns anything that {@link ApiJson#value} converts */
    public RowMapper<T> column(String name, Function<T, @Nullable Object> value) {
        return columns(List.of(name), (item, row) -> row.set(name, ApiJson.value(value.apply(item))));
    }

    /** Adds columns that share a computation. The writer runs if any of them is selected. */
    public RowMapper<T> columns(List<String> names, BiConsumer<T, ObjectNode> writer) {
        if (names.stream().anyMatch(selection::includes)) {
            writers.add(writer);
        }
        return this;
    }

    @Override
    public ObjectNode apply(T item) {
        ObjectNode row = ApiJson.object();
        writers.forEach(writer -> writer.accept(item, row));
        return row;
    }
}
