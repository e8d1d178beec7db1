package io.sluicemq.architecture;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.lang.classfile.ClassFile;
import java.lang.classfile.ClassTransform;
import java.lang.classfile.CodeModel;
import java.lang.classfile.FieldModel;
import java.lang.classfile.MethodModel;
import java.lang.classfile.MethodTransform;
import java.lang.classfile.attribute.InnerClassesAttribute;
import java.lang.classfile.attribute.NestHostAttribute;
import java.lang.classfile.attribute.NestMembersAttribute;
import java.lang.classfile.constantpool.ClassEntry;
import java.lang.classfile.constantpool.PoolEntry;
import java.lang.classfile.constantpool.Utf8Entry;
import java.lang.reflect.Executable;
import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** The types that an application can use, with their public and protected members. */
record ExportedApi(List<Class<?>> types) {

    /** A class name in a descriptor or a generic signature (JVMS §4.3, §4.7.9.1). */
    private static final Pattern CLASS_NAME = Pattern.compile("L(\\w+/[\\w/$]+)[;<]");

    private static final ClassTransform SIGNATURES_ONLY = ClassTransform.dropping(element -> switch (element) {
        case FieldModel field -> !isExported(field.flags().flagsMask());
        case MethodModel method -> !isExported(method.flags().flagsMask());
        default -> element instanceof InnerClassesAttribute || element instanceof NestHostAttribute
                || element instanceof NestMembersAttribute;
    }).andThen(ClassTransform.transformingMethods(MethodTransform.dropping(CodeModel.class::isInstance)));

    /** Selects the public and protected types among these classes and their nested classes. */
    static ExportedApi of(Stream<Class<?>> classes) {
        return new ExportedApi(exported(classes).sorted(Comparator.comparing(Class::getName)).toList());
    }

    private static Stream<Class<?>> exported(Stream<Class<?>> classes) {
        return classes.filter(type -> isExported(type.getModifiers()))
                .flatMap(type -> Stream.concat(Stream.of(type), exported(Stream.of(type.getDeclaredClasses()))));
    }

    private static boolean isExported(int modifiers) {
        return Modifier.isPublic(modifiers) || Modifier.isProtected(modifiers);
    }

    /** One line for each type, supertype and member. */
    Stream<String> describe() {
        return types.stream().flatMap(type -> Stream.concat(
                Stream.of(type.toGenericString()),
                members(type).map(line -> "    " + line.replace(type.getPackageName() + ".", "")).sorted()));
    }

    private static Stream<String> members(Class<?> type) {
        Stream<String> supertypes =
                Stream.concat(Stream.ofNullable(type.getGenericSuperclass()), Stream.of(type.getGenericInterfaces()))
                        .filter(parent -> parent != Object.class)
                        .map(parent -> "extends " + parent.getTypeName());
        Stream<String> fields = Stream.of(type.getDeclaredFields())
                .filter(field -> isExported(field.getModifiers())).map(Field::toGenericString);
        Stream<String> methods =
                Stream.<Executable>concat(Stream.of(type.getDeclaredConstructors()),
                        Stream.of(type.getDeclaredMethods()))
                        .filter(method -> isExported(method.getModifiers()))
                        .map(method -> method.toGenericString().replace("synchronized ", ""));
        return Stream.concat(supertypes, Stream.concat(fields, methods));
    }

    /** Describes each use, in a signature, of a type that is neither exported nor within one of these packages. */
    List<String> leaks(String... allowedPackages) {
        List<String> exported = types.stream().map(Class::getName).toList();
        return types.stream().flatMap(type -> typesInSignatures(type).stream()
                .filter(name -> !exported.contains(name))
                .filter(name -> Stream.of(allowedPackages).noneMatch(root -> ModuleDefinition.isWithin(name, root)))
                .map(name -> type.getName() + " exposes " + name)).toList();
    }

    /**
     * Reads the constant pool of a copy without code and hidden members. Unlike a walk by reflection, this cannot omit
     * a position in which a type may appear, and it sees annotations that are not retained at run time.
     */
    private static Set<String> typesInSignatures(Class<?> type) {
        ClassFile files = ClassFile.of(ClassFile.ConstantPoolSharingOption.NEW_POOL);
        byte[] signatures = files.transformClass(files.parse(bytesOf(type)), SIGNATURES_ONLY);
        Set<String> names = new TreeSet<>();
        for (PoolEntry entry : files.parse(signatures).constantPool()) {
            String text = switch (entry) {
                case ClassEntry name -> name.asSymbol().descriptorString();
                case Utf8Entry utf8 -> utf8.stringValue();
                default -> "";
            };
            CLASS_NAME.matcher(text).results().forEach(match -> names.add(match.group(1).replace('/', '.')));
        }
        return names;
    }

    private static byte[] bytesOf(Class<?> type) {
        try (InputStream in = type.getResourceAsStream("/" + type.getName().replace('.', '/') + ".class")) {
            return in.readAllBytes();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
