package io.sluicemq.cli.admin;

import io.sluicemq.cli.text.TextTable;
import io.sluicemq.cli.text.TextTable.Column;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import tools.jackson.databind.JsonNode;

/**
 * A table column whose cells are taken from JSON objects.
 *
 * @param wide whether the column appears only with {@code -o wide}
 */
record JsonColumn(Column heading, boolean wide, Function<JsonNode, String> value) {

    static JsonColumn text(String title, Function<JsonNode, String> value) {
        return new JsonColumn(Column.text(title), false, value);
    }

    static JsonColumn number(String title, Function<JsonNode, String> value) {
        return new JsonColumn(Column.number(title), false, value);
    }

    JsonColumn onlyWide() {
        return new JsonColumn(heading, true, value);
    }

    /** Returns a table with one row for each item, which starts with its shard if it has one. */
    static TextTable table(Iterable<? extends JsonNode> items, boolean wide, List<JsonColumn> columns) {
        List<JsonColumn> shown = new ArrayList<>(columns.stream().filter(column -> wide || !column.wide).toList());
        if (items.iterator().hasNext() && items.iterator().next().has("shard")) {
            shown.addFirst(text("SHARD", CellFormat.text("shard")));
        } else if (items.iterator().hasNext() && items.iterator().next().has("shards")) { // virtual hosts
            shown.add(1, text("SHARD", CellFormat.text("shards")));
        }
        TextTable table = new TextTable(shown.stream().map(JsonColumn::heading).toList());
        items.forEach(item -> table.add(shown.stream().map(column -> column.value.apply(item)).toList()));
        return table;
    }
}
