package io.sluicemq.simulation.link;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.InputStream;
import java.lang.classfile.ClassFile;
import java.lang.classfile.ClassTransform;
import java.lang.classfile.instruction.InvokeInstruction;
import java.lang.constant.ClassDesc;
import java.lang.constant.ConstantDescs;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/** Loads a second copy of the broker in which one class omits certain calls, so the product needs no test switches. */
final class MutatingClassLoader extends ClassLoader {

    private static final ClassDesc RUNNABLE = ClassDesc.of(Runnable.class.getName());

    private final String className;
    private final List<String> calls;

    /** @param calls void instance methods with one argument; a {@code Runnable} argument runs immediately instead */
    MutatingClassLoader(String className, List<String> calls) {
        super(MutatingClassLoader.class.getClassLoader());
        this.className = className;
        this.calls = calls;
    }

    @Override
    protected Class<?> loadClass(String name, boolean resolve) throws ClassNotFoundException {
        if (!name.startsWith("io.sluicemq.")) {
            return super.loadClass(name, resolve);
        }
        Class<?> loaded = findLoadedClass(name);
        if (loaded != null) {
            return loaded;
        }
        try (InputStream in = getResourceAsStream(name.replace('.', '/') + ".class")) {
            if (in == null) {
                throw new ClassNotFoundException(name);
            }
            byte[] bytes = name.endsWith("." + className) ? mutate(in.readAllBytes()) : in.readAllBytes();
            return defineClass(name, bytes, 0, bytes.length);
        } catch (IOException e) {
            throw new ClassNotFoundException(name, e);
        }
    }

    private byte[] mutate(byte[] original) {
        Set<String> replaced = new HashSet<>();
        ClassTransform omitCalls = ClassTransform.transformingMethodBodies((code, element) -> {
            if (element instanceof InvokeInstruction call && calls.contains(call.name().stringValue())) {
                replaced.add(call.name().stringValue());
                if (call.typeSymbol().parameterType(0).equals(RUNNABLE)) {
                    code.dup().invokeinterface(RUNNABLE, "run", ConstantDescs.MTD_void);
                }
                code.pop2();
            } else {
                code.with(element);
            }
        });
        byte[] mutated = ClassFile.of().transformClass(ClassFile.of().parse(original), omitCalls);
        assertThat(replaced).as("calls in %s", className).containsAll(calls);
        return mutated;
    }
}
