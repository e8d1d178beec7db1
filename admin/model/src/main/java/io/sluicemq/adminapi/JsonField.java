package io.sluicemq.adminapi;

import com.fasterxml.jackson.annotation.JsonProperty;
import java.lang.annotation.Annotation;
import java.lang.reflect.Field;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.RecordComponent;
import java.lang.reflect.Type;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.SequencedMap;
import org.jspecify.annotations.Nullable;

/**
 * A component of a record, as a field of its JSON. The binder, the merger and the schemas all read these.
 *
 * @param name the name in JSON
 */
public record JsonField(String name, Field member) {

    private static final ClassValue<SequencedMap<String, JsonField>> FIELDS = new ClassValue<>() {
        @Override
        protected SequencedMap<String, JsonField> computeValue(Class<?> type) {
            SequencedMap<String, JsonField> fields = new LinkedHashMap<>();
            for (RecordComponent component : type.isRecord() ? type.getRecordComponents() : new RecordComponent[0]) {
                try {
                    JsonField field = of(type.getDeclaredField(component.getName()));
                    fields.put(field.name, field);
                } catch (NoSuchFieldException e) {
                    throw new IllegalStateException("a record has a field for each component", e);
                }
            }
            return Collections.unmodifiableSequencedMap(fields);
        }
    };

    /** Returns the fields by name, in their order; none unless the type is a record. */
    public static SequencedMap<String, JsonField> allOf(Type type) {
        return FIELDS.get(rawType(type));
    }

    public static JsonField of(Field member) {
        JsonProperty named = member.getAnnotation(JsonProperty.class);
        return new JsonField(named == null ? RecordJson.fieldName(member.getName()) : named.value(), member);
    }

    public static Class<?> rawType(Type type) {
        return switch (type) {
            case Class<?> plain -> plain;
            case ParameterizedType generic -> (Class<?>) generic.getRawType();
            default -> Object.class;
        };
    }

    /** Returns the type of a list's elements or a map's values, and {@code Object} for any other type. */
    public static Type elementType(Type type) {
        return type instanceof ParameterizedType generic
                ? generic.getActualTypeArguments()[generic.getActualTypeArguments().length - 1]
                : Object.class;
    }

    public Type type() {
        return member.getGenericType();
    }

    /** Returns whether the field is always present and never null. */
    public boolean isRequired() {
        return !member.getAnnotatedType().isAnnotationPresent(Nullable.class);
    }

    public <A extends Annotation> @Nullable A annotation(Class<A> kind) {
        return member.getAnnotation(kind);
    }

    /** Returns the rule of the field or, for a number, that of its record; null if there is none. */
    public Merge.@Nullable Rule mergeRule() {
        Merge rule = annotation(Merge.class);
        if (rule == null && isNumber(type())) {
            rule = member.getDeclaringClass().getAnnotation(Merge.class);
        }
        return rule == null ? null : rule.value();
    }

    public static boolean isNumber(Type type) {
        return isInteger(type) || type == double.class || type == Double.class;
    }

    static boolean isInteger(Type type) {
        return type == long.class || type == Long.class || type == int.class || type == Integer.class;
    }
}
