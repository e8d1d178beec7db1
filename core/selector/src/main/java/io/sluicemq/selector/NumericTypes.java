package io.sluicemq.selector;

/** Classifies selector values as exact (integer) or approximate (floating-point) numbers. */
final class NumericTypes {

    private NumericTypes() {}

    static boolean isNumber(Object value) {
        return isExact(value) || value instanceof Double || value instanceof Float;
    }

    static boolean isExact(Object value) {
        return value instanceof Integer || value instanceof Long || value instanceof Short || value instanceof Byte;
    }
}
