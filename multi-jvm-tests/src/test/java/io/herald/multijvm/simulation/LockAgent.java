package io.herald.multijvm.simulation;

import static org.objectweb.asm.Opcodes.ACC_PRIVATE;
import static org.objectweb.asm.Opcodes.ACC_STATIC;
import static org.objectweb.asm.Opcodes.ACC_SYNCHRONIZED;
import static org.objectweb.asm.Opcodes.ACC_SYNTHETIC;
import static org.objectweb.asm.Opcodes.ALOAD;
import static org.objectweb.asm.Opcodes.ASM9;
import static org.objectweb.asm.Opcodes.DUP;
import static org.objectweb.asm.Opcodes.ILOAD;
import static org.objectweb.asm.Opcodes.INVOKESPECIAL;
import static org.objectweb.asm.Opcodes.INVOKESTATIC;
import static org.objectweb.asm.Opcodes.IRETURN;
import static org.objectweb.asm.Opcodes.MONITORENTER;

import java.lang.instrument.ClassFileTransformer;
import java.lang.instrument.Instrumentation;
import java.security.ProtectionDomain;
import org.objectweb.asm.ClassReader;
import org.objectweb.asm.ClassVisitor;
import org.objectweb.asm.ClassWriter;
import org.objectweb.asm.MethodVisitor;
import org.objectweb.asm.Type;

/**
 * A Java agent that makes Herald's classes tell the {@link Simulation} before they take a monitor
 * or a {@code ReentrantLock}, so that they wait for it in simulated time.
 */
public final class LockAgent implements ClassFileTransformer {
  private static final String PACKAGE = "io/herald/multijvm/simulation/";
  private static final String REENTRANT_LOCK = "java/util/concurrent/locks/ReentrantLock";

  private static boolean isInstalled;

  private LockAgent() {}

  public static void premain(String options, Instrumentation instrumentation) {
    instrumentation.addTransformer(new LockAgent());
    isInstalled = true;
  }

  static boolean isInstalled() {
    return isInstalled;
  }

  @Override
  public byte[] transform(
      ClassLoader loader, String name, Class<?> redefined, ProtectionDomain domain, byte[] bytes) {
    if (name == null || !name.startsWith("io/herald/") || name.startsWith(PACKAGE + "LockAgent")) {
      return null;
    }
    try {
      ClassWriter writer = new ClassWriter(ClassWriter.COMPUTE_MAXS);
      new ClassReader(bytes).accept(new Rewriter(name, writer), 0);
      return writer.toByteArray();
    } catch (RuntimeException | LinkageError failure) { // which the JVM would ignore
      failure.printStackTrace(System.out);
      Runtime.getRuntime().halt(1);
      return null;
    }
  }

  /** Passes the object on top of the stack to a hook, and leaves it there. */
  private static void callHook(MethodVisitor code, String hook) {
    code.visitInsn(DUP);
    code.visitMethodInsn(
        INVOKESTATIC, PACKAGE + "Simulation", hook, "(Ljava/lang/Object;)V", false);
  }

  private static final class Rewriter extends ClassVisitor {
    private final String owner;

    Rewriter(String owner, ClassVisitor next) {
      super(ASM9, next);
      this.owner = owner;
    }

    /** A synchronized method is renamed and wrapped, because it has the monitor from its start. */
    @Override
    public MethodVisitor visitMethod(
        int access, String name, String descriptor, String signature, String[] exceptions) {
      MethodVisitor method =
          super.visitMethod(access & ~ACC_SYNCHRONIZED, name, descriptor, signature, exceptions);
      return new Hooks(method) {
        @Override
        public void visitCode() { // the annotations have already gone to the wrapper
          if ((access & ACC_SYNCHRONIZED) != 0) {
            String renamed = name + "$locked";
            writeWrapper(method, (access & ACC_STATIC) != 0, renamed, descriptor);
            int hidden = (access & ACC_STATIC) | ACC_PRIVATE | ACC_SYNTHETIC | ACC_SYNCHRONIZED;
            mv = cv.visitMethod(hidden, renamed, descriptor, null, exceptions);
          }
          super.visitCode();
        }
      };
    }

    private void writeWrapper(
        MethodVisitor code, boolean isStatic, String renamed, String descriptor) {
      code.visitCode();
      if (isStatic) {
        code.visitLdcInsn(Type.getObjectType(owner)); // the return discards it
      } else {
        code.visitVarInsn(ALOAD, 0);
      }
      callHook(code, "beforeLock");
      int slot = isStatic ? 0 : 1;
      for (Type argument : Type.getArgumentTypes(descriptor)) {
        code.visitVarInsn(argument.getOpcode(ILOAD), slot);
        slot += argument.getSize();
      }
      code.visitMethodInsn(
          isStatic ? INVOKESTATIC : INVOKESPECIAL, owner, renamed, descriptor, false);
      code.visitInsn(Type.getReturnType(descriptor).getOpcode(IRETURN));
      code.visitMaxs(0, 0);
      code.visitEnd();
    }
  }

  private static class Hooks extends MethodVisitor {
    Hooks(MethodVisitor next) {
      super(ASM9, next);
    }

    @Override
    public void visitInsn(int opcode) {
      if (opcode == MONITORENTER) {
        callHook(mv, "beforeLock");
      }
      super.visitInsn(opcode);
    }

    @Override
    public void visitMethodInsn(
        int opcode, String owner, String name, String descriptor, boolean isInterface) {
      if (owner.equals(REENTRANT_LOCK) && name.startsWith("lock")) {
        callHook(mv, "beforeLock");
      } else if (owner.equals(REENTRANT_LOCK) && (name + descriptor).equals("tryLock()Z")) {
        callHook(mv, "beforeTryLock");
      }
      super.visitMethodInsn(opcode, owner, name, descriptor, isInterface);
    }
  }
}
