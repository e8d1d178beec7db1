package io.sluicemq.protocol.amqp10.message;

import java.util.ArrayList;
import java.util.List;

/** Reads encoded lists and arrays of strings, such as routing keys. */
final class StringListReader {

    private StringListReader() {}

    /** Returns whether the value is a list or array containing only strings or symbols. */
    static boolean isStringList(byte[] bytes, int at) {
        int code = EncodedValueReader.code(bytes, at);
        if (Amqp10TypeCode.isArray(code)) {
            return Amqp10TypeCode.isText(EncodedValueReader.code(bytes, EncodedValueReader.firstItem(bytes, at)));
        }
        if (!Amqp10TypeCode.isList(code)) {
            return false;
        }
        int item = EncodedValueReader.firstItem(bytes, at);
        for (int left = EncodedValueReader.items(bytes, at); left > 0; left--) {
            if (!Amqp10TypeCode.isText(EncodedValueReader.code(bytes, item))) {
                return false;
            }
            item = EncodedValueReader.end(bytes, item);
        }
        return true;
    }

    /** Returns a random-access list. The value must satisfy {@link #isStringList}. */
    static List<String> read(byte[] bytes, int at) {
        boolean array = Amqp10TypeCode.isArray(EncodedValueReader.code(bytes, at));
        int item = EncodedValueReader.firstItem(bytes, at);
        int code = array ? EncodedValueReader.code(bytes, item++) : 0;
        List<String> texts = new ArrayList<>();
        for (int left = EncodedValueReader.items(bytes, at); left > 0; left--) {
            texts.add(array ? EncodedValueReader.text(bytes, item, code) : EncodedValueReader.text(bytes, item));
            item = array ? EncodedValueReader.end(bytes, item, code) : EncodedValueReader.end(bytes, item);
        }
        return List.copyOf(texts);
    }
}
