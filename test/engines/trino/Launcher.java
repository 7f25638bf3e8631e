// SPDX-License-Identifier: Apache-2.0
// Starts Trino's server. It uses reflection, because the compiler of Java 17 cannot read Trino's
// classes.
public class Launcher {
    public static void main(String[] arguments) throws ReflectiveOperationException {
        Class<?> server = Class.forName("io.trino.server.Server");
        server.getMethod("start", String.class)
            .invoke(server.getConstructor().newInstance(), arguments[0]);
    }
}
