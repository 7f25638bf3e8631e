// SPDX-License-Identifier: Apache-2.0

import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.DriverManager;
import org.apache.hadoop.hive.metastore.HiveMetaStore;

/**
 * Hive's Metastore with a new database. The arguments are its address and the file of its schema.
 * Whenever a file more.sql appears, it is run and deleted.
 */
public class Metastore {
    static void run(Connection database, Path script) throws Exception {
        for (String text : Files.readString(script).replaceAll("--.*", "").split(";"))
            try (var statement = database.createStatement()) {
                if (!text.isBlank())
                    statement.execute(text);
            }
    }

    public static void main(String[] words) throws Throwable {
        Connection database = DriverManager.getConnection(words[0]);
        run(database, Path.of(words[1]));
        new Thread(() -> {
            try {
                for (Path more = Path.of("more.sql");; Thread.sleep(500))
                    if (Files.exists(more)) {
                        run(database, more);
                        Files.delete(more);
                    }
            } catch (Exception failure) {
                failure.printStackTrace();
                System.exit(1);
            }
        }).start();
        HiveMetaStore.main(new String[0]);
    }
}
