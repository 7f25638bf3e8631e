// SPDX-License-Identifier: Apache-2.0

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.core.fs.FileSystem;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.core.json.JsonWriteFeature;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.ObjectMapper;
import org.apache.flink.table.api.TableEnvironment;

/**
 * Runs each line's statement in Flink, and answers with its rows or with the text of its error.
 * Flink's own SQL client ends a script at the first error.
 */
public class FlinkShell {
    static List<List<String>> run(TableEnvironment flink, String statement) {
        List<List<String>> rows = new ArrayList<>();
        // The iterator is not closed, because that fails once the job's own cluster has ended.
        flink.executeSql(statement).collect().forEachRemaining(row -> {
            List<String> fields = new ArrayList<>();
            for (int i = 0; i < row.getArity(); i++)
                fields.add(String.valueOf(row.getField(i)));
            rows.add(fields);
        });
        return rows;
    }

    public static void main(String[] words) throws Exception {
        Configuration settings = Configuration.fromMap(Map.of(
            "execution.runtime-mode", "batch", "table.dml-sync", "true", "parallelism.default", "1",
            "table.exec.hive.infer-source-parallelism.mode", "none",
            "fs.allowed-fallback-filesystems", "s3;s3a",
            "rest.address", "127.0.0.1", "rest.bind-address", "127.0.0.1",
            "jobmanager.bind-host", "127.0.0.1", "taskmanager.bind-host", "127.0.0.1",
            "taskmanager.host", "127.0.0.1"));
        FileSystem.initialize(settings, null);
        TableEnvironment flink = TableEnvironment.create(settings);
        ObjectMapper json = new ObjectMapper();
        var lines = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line; (line = lines.readLine()) != null;) {
            Object answer;
            try {
                answer = run(flink, json.readValue(line, String.class));
            } catch (Exception | LinkageError failure) {
                failure.printStackTrace();
                String text = "";
                for (Throwable cause = failure; cause != null; cause = cause.getCause())
                    text += cause + "\n";
                answer = text;
            }
            System.out.println("\n= " + json.writer().with(JsonWriteFeature.ESCAPE_NON_ASCII)
                .writeValueAsString(answer));
        }
        System.exit(0);
    }
}
