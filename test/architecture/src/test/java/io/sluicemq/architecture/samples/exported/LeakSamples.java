package io.sluicemq.architecture.samples.exported;

import java.lang.annotation.ElementType;
import java.lang.annotation.Target;
import java.util.List;

/** Each public nested type exposes an internal type in one way. */
public final class LeakSamples {

    static class Internal {}

    interface InternalInterface {}

    @interface InternalAnnotation {}

    @Target(ElementType.TYPE_USE)
    @interface InternalTypeAnnotation {}

    static final class InternalException extends Exception {
        private static final long serialVersionUID = 1L;
    }

    static final class InternalSubclass implements PermittedSubclass {}

    public static class Superclass extends Internal {}

    public interface Superinterface extends InternalInterface {}

    public sealed interface PermittedSubclass permits InternalSubclass {}

    public interface SupertypeArgument extends Comparable<Internal> {}

    public interface TypeBound<T extends Internal> {}

    public record Component(Internal value) {}

    public static class ProtectedField {
        protected Internal value;
    }

    public static class ConstructorParameter {
        protected ConstructorParameter(Internal value) {}
    }

    public interface ArrayResult {
        Internal[][] get();
    }

    public interface Wildcard {
        void accept(List<List<? super Internal>> values);
    }

    public interface Thrown {
        void run() throws InternalException;
    }

    @InternalAnnotation
    public interface Annotated {}

    public interface AnnotatedParameter {
        void accept(@InternalAnnotation String value);
    }

    public interface AnnotatedTypeArgument {
        List<@InternalTypeAnnotation String> get();
    }

    public @interface AnnotationValue {
        Class<?> value() default Internal.class;
    }

    /** Hidden members and method bodies may use internal types. */
    private final Internal hidden;

    LeakSamples(Internal hidden) {
        this.hidden = hidden;
    }

    public List<Object> values() {
        return List.of(hidden, new Internal());
    }
}
