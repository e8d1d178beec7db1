package io.sluicemq.selector;

import org.jspecify.annotations.Nullable;

/** An immutable node of a selector's syntax tree. */
sealed interface SelectorExpression permits
        LiteralExpression, IdentifierExpression, JunctionExpression, NotExpression, ComparisonExpression,
        BetweenExpression, InExpression, LikeExpression, IsNullExpression, ArithmeticExpression, UnaryMinusExpression {

    /** The type of an expression as known at parse time. */
    enum Type {
        /** The type depends on the message. */
        ANY("a property"),
        BOOLEAN("a condition"),
        NUMBER("a number"),
        STRING("a string");

        final String description;

        Type(String description) {
            this.description = description;
        }

        boolean mayBe(Type other) {
            return this == ANY || this == other;
        }
    }

    /** Returns a String, Boolean, number, incomparable object, or null for SQL NULL (unknown). Never throws. */
    @Nullable
    Object evaluate(SelectorInput message);

    /** A node is a condition unless it overrides this method. */
    default Type type() {
        return Type.BOOLEAN;
    }

    /** Returns null (unknown) for a non-boolean value. */
    static @Nullable Boolean asBoolean(@Nullable Object value) {
        return value instanceof Boolean truth ? truth : null;
    }
}
