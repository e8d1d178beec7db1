package io.sluicemq.selector;

import org.jspecify.annotations.Nullable;

/**
 * A left-associative chain of operations of equal precedence, with Java's numeric promotion (§3.8.1.2). Evaluates to
 * null for a non-numeric operand or an integer division by zero.
 *
 * @param operators the operators between the operands: {@code + - * / %}
 */
record ArithmeticExpression(SelectorExpression[] operands, char[] operators) implements SelectorExpression {

    @Override
    public @Nullable Object evaluate(SelectorInput message) {
        if (!(message.numeric(operands[0].evaluate(message)) instanceof Number first)
                || !NumericTypes.isNumber(first)) {
            return null;
        }
        boolean exact = NumericTypes.isExact(first);
        long longResult = first.longValue();
        double doubleResult = first.doubleValue();
        for (int i = 0; i < operators.length; i++) {
            if (!(message.numeric(operands[i + 1].evaluate(message)) instanceof Number number)
                    || !NumericTypes.isNumber(number)) {
                return null;
            }
            if (exact && NumericTypes.isExact(number)) {
                if ((operators[i] == '/' || operators[i] == '%') && number.longValue() == 0) {
                    return null;
                }
                longResult = compute(longResult, operators[i], number.longValue());
                doubleResult = longResult;
            } else {
                exact = false;
                doubleResult = compute(doubleResult, operators[i], number.doubleValue());
            }
        }
        if (exact) {
            return longResult;
        }
        return doubleResult;
    }

    private static long compute(long left, char operator, long right) {
        return switch (operator) {
            case '+' -> left + right;
            case '-' -> left - right;
            case '*' -> left * right;
            case '%' -> left % right;
            default -> left / right;
        };
    }

    private static double compute(double left, char operator, double right) {
        return switch (operator) {
            case '+' -> left + right;
            case '-' -> left - right;
            case '*' -> left * right;
            case '%' -> left % right;
            default -> left / right;
        };
    }

    @Override
    public Type type() {
        return Type.NUMBER;
    }
}
