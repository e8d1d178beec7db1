package io.sluicemq.selector;

import org.jspecify.annotations.Nullable;

/** One of the comparison operators of §3.8.1.2. */
record ComparisonExpression(SelectorExpression left, Operator operator, SelectorExpression right)
        implements SelectorExpression {

    enum Operator {
        EQUAL("="),
        NOT_EQUAL("<>"),
        LESS("<"),
        LESS_OR_EQUAL("<="),
        GREATER(">"),
        GREATER_OR_EQUAL(">=");

        final String text;

        Operator(String text) {
            this.text = text;
        }

        /** Ordering operators apply only to numbers. */
        boolean isOrdering() {
            return this != EQUAL && this != NOT_EQUAL;
        }

        private boolean test(long left, long right) {
            return switch (this) {
                case EQUAL -> left == right;
                case NOT_EQUAL -> left != right;
                case LESS -> left < right;
                case LESS_OR_EQUAL -> left <= right;
                case GREATER -> left > right;
                case GREATER_OR_EQUAL -> left >= right;
            };
        }

        private boolean test(double left, double right) {
            return switch (this) {
                case EQUAL -> left == right;
                case NOT_EQUAL -> left != right;
                case LESS -> left < right;
                case LESS_OR_EQUAL -> left <= right;
                case GREATER -> left > right;
                case GREATER_OR_EQUAL -> left >= right;
            };
        }

        /** Returns null (unknown) if either operand is null. */
        @Nullable
        Boolean compare(@Nullable Object left, @Nullable Object right) {
            if (left == null || right == null) {
                return null;
            }
            if (NumericTypes.isNumber(left) && NumericTypes.isNumber(right)) {
                return NumericTypes.isExact(left) && NumericTypes.isExact(right)
                        ? test(((Number) left).longValue(), ((Number) right).longValue())
                        : test(((Number) left).doubleValue(), ((Number) right).doubleValue());
            }
            boolean sameType = left instanceof String && right instanceof String
                    || left instanceof Boolean && right instanceof Boolean;
            return sameType && !isOrdering() && left.equals(right) == (this == EQUAL);
        }
    }

    @Override
    public @Nullable Object evaluate(SelectorInput message) {
        Object first = left.evaluate(message);
        Object second = right.evaluate(message);
        return operator.compare(message.comparedWith(first, second), message.comparedWith(second, first));
    }
}
