package io.sluicemq.selector;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.message.PropertyEquality;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Derives the {@link io.sluicemq.api.message.MessageFilter#equalities} of a selector. */
record EqualityExtractor(boolean convertsText) {

    /** An index needs only one selective condition. */
    private static final int MAX_CONDITIONS = 16;

    /** Returns lists of which each has an equality that holds whenever the expression is true. */
    List<List<PropertyEquality>> extract(SelectorExpression expression) {
        return switch (expression) {
            case IdentifierExpression(String name) -> anyOf(name, List.of(true));
            case ComparisonExpression(IdentifierExpression(String name), var operator, LiteralExpression literal) when operator
                    == ComparisonExpression.Operator.EQUAL ->
                anyOf(name, List.of(literal.constant()));
            case ComparisonExpression(LiteralExpression literal, var operator, IdentifierExpression identifier) ->
                extract(new ComparisonExpression(identifier, operator, literal));
            case InExpression in when !in.negated() -> anyOf(in.identifier().name(), in.strings());
            case JunctionExpression or when or.decisive() -> ofDisjunction(or.conditions());
            case JunctionExpression and ->
                Stream.of(and.conditions()).map(this::extract).flatMap(List::stream).limit(MAX_CONDITIONS).toList();
            default -> List.of();
        };
    }

    /** Any branch can match, so each resulting condition combines one condition of every branch. */
    private List<List<PropertyEquality>> ofDisjunction(SelectorExpression[] operands) {
        List<List<List<PropertyEquality>>> branches = Stream.of(operands).map(this::extract).toList();
        if (branches.stream().anyMatch(List::isEmpty)) {
            return List.of();
        }
        return IntStream.range(0, branches.stream().mapToInt(List::size).max().orElseThrow()).mapToObj(index -> {
            List<PropertyEquality> union = new ArrayList<>();
            branches.forEach(branch -> union.addAll(branch.get(Math.min(index, branch.size() - 1))));
            return union;
        }).toList();
    }

    private List<List<PropertyEquality>> anyOf(String identifier, Collection<?> literals) {
        return literals.stream().allMatch(literal -> isIndexable(identifier, literal))
                ? List.of(literals.stream().map(each -> requireNonNull(PropertyEquality.of(identifier, each))).toList())
                : List.of();
    }

    private boolean isIndexable(String identifier, Object literal) {
        boolean bothText = literal instanceof String
                && (identifier.equals(PropertyEquality.MESSAGE_ID)
                        || identifier.equals(PropertyEquality.CORRELATION_ID));
        // The expiration can change after routing.
        return !identifier.equals("JMSExpiration")
                && (!convertsText || bothText || !PropertyEquality.isLargeNumber(literal));
    }
}
