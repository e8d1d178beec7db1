package io.sluicemq.selector;

import io.sluicemq.api.Message;

/** Three-valued AND (§3.8.1.2). It takes any number of operands, so that long chains do not form deep trees. */
record AllOf(Expression[] conditions) implements Expression {

    @Override
    public Object value(Message message) {
        Boolean result = Boolean.TRUE;
        for (Expression condition : conditions) {
            Boolean truth = Expression.truth(condition.value(message));
            if (truth == null) {
                result = null;
            } else if (!truth) {
                return Boolean.FALSE;
            }
        }
        return result;
    }

    @Override
    public Type type() {
        return Type.BOOLEAN;
    }
}
