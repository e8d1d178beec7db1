package io.sluicemq.base;

import java.util.AbstractList;
import java.util.List;
import java.util.RandomAccess;

/** An immutable list that stores its strings end to end, which needs 4 bytes per element instead of about 50. */
public final class PackedStringList extends AbstractList<String> implements RandomAccess {

    private static final int MAX_UNPACKED = 4;

    private final String text;
    private final int[] offsets;

    private PackedStringList(List<String> strings) {
        text = String.join("", strings);
        offsets = new int[strings.size() + 1];
        for (int i = 0; i < strings.size(); i++) {
            offsets[i + 1] = offsets[i] + strings.get(i).length();
        }
    }

    /** Returns an equal list, which is the argument itself if that is short or already packed. */
    public static List<String> pack(List<String> strings) {
        return strings.size() <= MAX_UNPACKED || strings instanceof PackedStringList
                ? strings
                : new PackedStringList(strings);
    }

    @Override
    public String get(int index) {
        return text.substring(offsets[index], offsets[index + 1]);
    }

    @Override
    public int size() {
        return offsets.length - 1;
    }
}
