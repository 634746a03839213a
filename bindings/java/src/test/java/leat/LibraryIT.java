// SPDX-License-Identifier: Apache-2.0
package leat;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.lang.reflect.Field;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The binding against the installed libleat. */
public final class LibraryIT {
    private static String output(ProcessBuilder command) throws IOException {
        return new String(command.redirectErrorStream(true).start().getInputStream().readAllBytes(), UTF_8);
    }

    private static String claim(String expression, Field field) throws IllegalAccessException {
        return "_Static_assert(" + expression + " == " + field.get(null) + "ull, \"" + expression + "\");";
    }

    @Test
    public void theDeclarationsMatchTheHeaders() throws Exception {
        var source = new StringBuilder();
        for (Field constant : Abi.class.getDeclaredFields()) {
            source.append(claim("LEAT_" + constant.getName(), constant));
        }
        for (Class<?> struct : Abi.class.getDeclaredClasses()) {
            String type = "struct leat" + struct.getSimpleName().replaceAll("[A-Z]", "_$0");
            for (Field field : struct.getDeclaredFields()) {
                String form = "SIZEOF".equals(field.getName()) ? "sizeof(%s)" : "offsetof(%s, %s)";
                source.append(claim(form.formatted(type, field.getName()).toLowerCase(Locale.ROOT), field));
            }
        }
        assertEquals("equal\n", output(new ProcessBuilder("sh", "-c", "echo \"$0\" | cc -include leat/admin.h "
            + "-include leat/bulk.h -include leat/caller.h -include leat/output.h -include leat/server.h "
            + "$(pkg-config --cflags leat-service) -fsyntax-only -xc - && echo equal", source.toString())));
    }

    @Test
    public void anUnusableLibrarySaysHowToInstallIt(@TempDir Path folder) throws IOException {
        var command = new ProcessBuilder(System.getProperty("java.home") + "/bin/java", "-cp",
            System.getProperty("java.class.path"), "Bank", "ann", "bob", "1");
        Files.createFile(folder.resolve("libleat.so.0"));
        command.environment().put("LD_LIBRARY_PATH", folder.toString());
        assertTrue(output(command).contains("ninja -C build install"));
    }
}
