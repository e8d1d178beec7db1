package io.sluicemq.management.http;

import java.util.ArrayList;
import java.util.List;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/** The {@code columns} query parameter: the fields to return, as dot-separated paths. Immutable. */
final class Columns {

    private static final int MOST = 100;

    /** Empty selects all fields. */
    private final List<String[]> wanted;

    private Columns(List<String[]> wanted) {
        this.wanted = wanted;
    }

    static Columns of(Call call) {
        String text = call.query("columns");
        List<String[]> wanted = new ArrayList<>();
        if (text != null) {
            for (String each : text.split(",", MOST + 1)) {
                if (!each.isBlank()) {
                    wanted.add(each.strip().split("\\.", 8));
                }
            }
            if (wanted.size() > MOST) {
                throw ApiError.badRequest("columns has more than " + MOST + " names");
            }
        }
        return new Columns(wanted);
    }

    /** Ignores columns that the row does not have. */
    ObjectNode chosen(ObjectNode row) {
        if (wanted.isEmpty()) {
            return row;
        }
        ObjectNode chosen = Json.object();
        for (String[] names : wanted) {
            copy(row, chosen, names, 0);
        }
        return chosen;
    }

    private static void copy(ObjectNode from, ObjectNode to, String[] names, int at) {
        JsonNode value = from.get(names[at]);
        if (value == null) {
            return;
        }
        if (at == names.length - 1) {
            to.set(names[at], value);
        } else if (value instanceof ObjectNode inner) {
            ObjectNode into = to.get(names[at]) instanceof ObjectNode there ? there : Json.object();
            to.set(names[at], into);
            copy(inner, into, names, at + 1);
        }
    }
}
