package io.sluicemq.adminapi;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import tools.jackson.core.JsonGenerator;
import tools.jackson.databind.DatabindException;
import tools.jackson.databind.JacksonSerializable;
import tools.jackson.databind.SerializationContext;
import tools.jackson.databind.jsontype.TypeSerializer;
import tools.jackson.databind.ser.PropertyWriter;

/** Writes some top-level fields of many records. It builds no tree and reads no other component. Thread-safe. */
public final class FieldProjection {

    private final List<String> names;
    private final Map<Class<?>, List<PropertyWriter>> writers = new ConcurrentHashMap<>();

    /** @param names the fields in the order of the output; repeated and unknown ones are ignored */
    public FieldProjection(List<String> names) {
        this.names = names.stream().distinct().toList();
    }

    /** Returns a value that {@link RecordJson} encodes as an object with the selected fields of the record. */
    public JacksonSerializable of(Record value) {
        return new SelectedFields(value);
    }

    private List<PropertyWriter> findWriters(Class<?> type, SerializationContext context) {
        Map<String, PropertyWriter> all = new HashMap<>();
        context.findValueSerializer(type).properties().forEachRemaining(each -> all.put(each.getName(), each));
        return names.stream().filter(all::containsKey).map(all::get).toList();
    }

    private final class SelectedFields implements JacksonSerializable {

        private final Record value;

        SelectedFields(Record value) {
            this.value = value;
        }

        @Override
        public void serialize(JsonGenerator out, SerializationContext context) {
            out.writeStartObject(value);
            for (PropertyWriter field : writers.computeIfAbsent(value.getClass(), type -> findWriters(type, context))) {
                try {
                    field.serializeAsProperty(value, out, context);
                } catch (RuntimeException e) {
                    throw e; // unchanged, so that the caller recognizes a failure of its stream
                } catch (Exception e) {
                    throw DatabindException.from(out, "cannot write the field " + field.getName(), e);
                }
            }
            out.writeEndObject();
        }

        @Override
        public void serializeWithType(JsonGenerator out, SerializationContext context, TypeSerializer types) {
            serialize(out, context);
        }
    }
}
