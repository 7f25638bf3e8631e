// SPDX-License-Identifier: Apache-2.0

import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.hive.metastore.IMetaStoreClient;
import org.apache.hadoop.hive.metastore.TableType;
import org.apache.hadoop.hive.metastore.api.*;

/**
 * The everyday calls of Hive's client, for its versions 2, 3 and 4. The arguments are the
 * Metastore's address and the client's version. It prints `ok NAME` or `failed NAME: WHY` for each
 * step. What not all versions have is called by reflection.
 */
public class Client {
    static final String PACKAGE = "org.apache.hadoop.hive.metastore.";
    static final short ALL = -1;
    static IMetaStoreClient hive;
    static int major;
    static String db;

    interface Change {
        void run() throws Exception;
    }

    /** `wanted` is the answer as text, or the name of the exception. */
    static void check(String name, String wanted, Callable<Object> question) {
        String found, why = "";
        try {
            found = String.valueOf(question.call());
        } catch (Exception failure) {
            found = failure.getClass().getSimpleName();
            why = " (" + failure.getMessage() + ")";
        }
        System.out.println(found.equals(wanted) ? "ok " + name
            : "failed " + name + ": " + found + why + " instead of " + wanted);
    }

    static void check(String name, Change change, String wanted, Callable<Object> question) {
        check(name, wanted, () -> {
            change.run();
            return question.call();
        });
    }

    static Object call(Object target, String name, Object... values) throws Exception {
        for (Method method : target.getClass().getMethods())
            if (method.getName().equals(name) && method.getParameterCount() == values.length)
                try {
                    return method.invoke(target, values);
                } catch (IllegalArgumentException otherTypes) {
                    continue;
                } catch (InvocationTargetException failure) {
                    throw (Exception) failure.getCause();
                }
        throw new NoSuchMethodException(name);
    }

    /** Since version 4, statistics belong to an engine. */
    static Object callForEngine(String name, Object... values) throws Exception {
        List<Object> all = new ArrayList<>(Arrays.asList(values));
        if (major >= 4)
            all.add("hive");
        return call(hive, name, all.toArray());
    }

    static Object request(String kind) throws Exception {
        return Class.forName(PACKAGE + "api." + kind + "Request")
            .getConstructor(String.class, String.class, String.class)
            .newInstance("hive", db, "sales");
    }

    static List<String> sorted(List<String> names) {
        return names.stream().sorted().toList();
    }

    static List<String> values(List<Partition> partitions) {
        return sorted(partitions.stream().map(each -> String.join("/", each.getValues())).toList());
    }

    static List<String> names(List<FieldSchema> columns) {
        return columns.stream().map(FieldSchema::getName).toList();
    }

    static StorageDescriptor storage() {
        StorageDescriptor made = new StorageDescriptor();
        made.addToCols(new FieldSchema("id", "bigint", null));
        made.setInputFormat("org.apache.hadoop.mapred.TextInputFormat");
        made.setOutputFormat("org.apache.hadoop.hive.ql.io.HiveIgnoreKeyTextOutputFormat");
        made.setSerdeInfo(new SerDeInfo(
            null, "org.apache.hadoop.hive.serde2.lazy.LazySimpleSerDe", new HashMap<>()));
        return made;
    }

    static Table table(String name, FieldSchema... keys) {
        return new Table(name, db, "etl", 0, 0, 0, storage(), List.of(keys), new HashMap<>(), null,
                         null, "MANAGED_TABLE");
    }

    static Partition partition(String... values) {
        return new Partition(List.of(values), db, "sales", 0, 0, storage(), new HashMap<>());
    }

    static ColumnStatistics statistics(String table, String partition, long high) throws Exception {
        LongColumnStatsData figures = new LongColumnStatsData(0, high);
        figures.setLowValue(1);
        figures.setHighValue(high);
        ColumnStatisticsDesc about = new ColumnStatisticsDesc(partition == null, db, table);
        about.setPartName(partition);
        ColumnStatistics made = new ColumnStatistics(about, List.of(
            new ColumnStatisticsObj("id", "bigint", ColumnStatisticsData.longStats(figures))));
        if (major >= 4)
            call(made, "setEngine", "hive");
        return made;
    }

    static List<Long> highest(Object columns) {
        return ((List<?>) columns).stream().map(each ->
            ((ColumnStatisticsObj) each).getStatsData().getLongStats().getHighValue()).toList();
    }

    static void databases() {
        Database made = new Database(db, "goods", null, new HashMap<>());
        check("createDatabase", () -> hive.createDatabase(made), "goods",
              () -> hive.getDatabase(db).getDescription());
        check("createDatabase again", () -> hive.createDatabase(made), "AlreadyExistsException",
              () -> null);
        check("getDatabases", "[" + db + "]", () -> hive.getDatabases(db + "*"));
        check("getAllDatabases", "true", () -> hive.getAllDatabases().contains(db));
        check("alterDatabase", () -> {
            Database changed = hive.getDatabase(db);
            changed.putToParameters("tier", "gold");
            hive.alterDatabase(db, changed);
        }, "gold", () -> hive.getDatabase(db).getParameters().get("tier"));
    }

    static void tables() {
        check("createTable", () -> {
            hive.createTable(table("plain"));
            hive.createTable(table("sales", new FieldSchema("y", "int", null),
                                   new FieldSchema("c", "string", null)));
            Table view = table("seen");
            view.setTableType("VIRTUAL_VIEW");
            view.setViewOriginalText("SELECT id FROM sales");
            view.setViewExpandedText("SELECT id FROM sales");
            hive.createTable(view);
        }, "[plain, sales, seen]", () -> sorted(hive.getAllTables(db)));
        check("getTables *", "[plain, sales, seen]", () -> sorted(hive.getTables(db, "*")));
        check("getTables .*", "[plain, sales, seen]", () -> sorted(hive.getTables(db, ".*")));
        check("getTables s*", "[sales, seen]", () -> sorted(hive.getTables(db, "s*")));
        check("getTables with two patterns", "[plain, sales]",
              () -> sorted(hive.getTables(db, "PL*|sales")));
        check("getTables of a type", "[seen]",
              () -> hive.getTables(db, "*", TableType.VIRTUAL_VIEW));
        check("getTableMeta", "[sales]", () -> hive.getTableMeta(db, "s*", List.of("MANAGED_TABLE"))
            .stream().map(TableMeta::getTableName).toList());
        check("getTableObjectsByName", "[plain]",
              () -> hive.getTableObjectsByName(db, List.of("plain", "missing"))
                  .stream().map(Table::getTableName).toList());
        check("tableExists", "[true, false]",
              () -> List.of(hive.tableExists(db, "sales"), hive.tableExists(db, "missing")));
        check("getTable of none", "NoSuchObjectException", () -> hive.getTable(db, "missing"));
        check("getSchema", "[id, y, c]", () -> names(hive.getSchema(db, "sales")));
        check("alter_table", () -> {
            Table changed = hive.getTable(db, "plain");
            changed.getSd().addToCols(new FieldSchema("name", "string", null));
            changed.setTableName("goods");
            hive.alter_table(db, "plain", changed);
        }, "[id, name]", () -> names(hive.getFields(db, "goods")));
    }

    static void partitions() {
        Callable<Object> all = () -> values(hive.listPartitions(db, "sales", ALL));
        check("add_partitions", () -> {
            hive.add_partition(partition("2024", "a"));
            hive.add_partitions(Arrays.asList(partition("2025", "a")));
            hive.add_partitions(Arrays.asList(partition("2025", "a"), partition("2025", "b")),
                                true, true);
        }, "[2024/a, 2025/a, 2025/b]", all);
        check("add_partition again", "AlreadyExistsException",
              () -> hive.add_partition(partition("2024", "a")));
        check("appendPartition", "[2026, c]",
              () -> hive.appendPartition(db, "sales", List.of("2026", "c")).getValues());
        check("getPartition", "[2024, a]",
              () -> hive.getPartition(db, "sales", "y=2024/c=a").getValues());
        check("listPartitionNames", "[y=2025/c=a, y=2025/c=b]",
              () -> hive.listPartitionNames(db, "sales", List.of("2025"), ALL));
        check("listPartitions by values", "[2024/a, 2025/a]",
              () -> values(hive.listPartitions(db, "sales", List.of("", "a"), ALL)));
        check("getPartitionsByNames", "[2026/c]",
              () -> values(hive.getPartitionsByNames(db, "sales", List.of("y=2026/c=c"))));
        check("listPartitionsByFilter", "[2025/b, 2026/c]", () -> values(
            hive.listPartitionsByFilter(db, "sales", "y > 2024 and c != \"a\"", ALL)));
        check("getNumPartitionsByFilter", "2",
              () -> hive.getNumPartitionsByFilter(db, "sales", "y = 2024 or c = \"c\""));
        check("validatePartitionNameCharacters", "true", () -> {
            hive.validatePartitionNameCharacters(List.of("2027", "d"));
            return true;
        });
        check("alter_partitions", () -> {
            Partition changed = hive.getPartition(db, "sales", List.of("2024", "a"));
            changed.putToParameters("tier", "gold");
            hive.alter_partitions(db, "sales", List.of(changed));
        }, "gold", () -> hive.getPartition(db, "sales", "y=2024/c=a").getParameters().get("tier"));
        check("renamePartition", () -> {
            Partition changed = hive.getPartition(db, "sales", List.of("2026", "c"));
            changed.setValues(List.of("2026", "d"));
            hive.renamePartition(db, "sales", List.of("2026", "c"), changed);
        }, "[2024/a, 2025/a, 2025/b, 2026/d]", all);
        check("dropPartition", () -> hive.dropPartition(db, "sales", List.of("2026", "d"), true),
              "[2024/a, 2025/a, 2025/b]", all);
    }

    static void statistics() {
        List<String> id = List.of("id"), parts = List.of("y=2025/c=a", "y=2025/c=b");
        Callable<Object> ofTable =
            () -> highest(callForEngine("getTableColumnStatistics", db, "goods", id));
        check("updateTableColumnStatistics",
              () -> hive.updateTableColumnStatistics(statistics("goods", null, 7)), "[7]", ofTable);
        check("deleteTableColumnStatistics",
              () -> callForEngine("deleteTableColumnStatistics", db, "goods", "id"), "[]", ofTable);
        check("updatePartitionColumnStatistics", () -> {
            hive.updatePartitionColumnStatistics(statistics("sales", parts.get(0), 5));
            hive.updatePartitionColumnStatistics(statistics("sales", parts.get(1), 9));
        }, "[5]", () -> highest(((Map<?, ?>) callForEngine(
            "getPartitionColumnStatistics", db, "sales", parts, id)).get(parts.get(0))));
        check("getAggrColStatsFor", "[9]", () -> highest(((AggrStats) callForEngine(
            "getAggrColStatsFor", db, "sales", id, parts)).getColStats()));
    }

    static void functions() {
        Function made = new Function("loud", db, "org.example.Upper", "etl", PrincipalType.USER, 0,
                                     FunctionType.JAVA, List.of());
        check("createFunction", () -> hive.createFunction(made), "[loud]",
              () -> hive.getFunctions(db, "l*"));
        check("alterFunction", () -> {
            made.setClassName("org.example.Louder");
            hive.alterFunction(db, "loud", made);
        }, "org.example.Louder", () -> hive.getFunction(db, "loud").getClassName());
        check("getAllFunctions", "1", () -> hive.getAllFunctions().getFunctions().stream()
            .filter(each -> each.getDbName().equals(db)).count());
        check("dropFunction", () -> hive.dropFunction(db, "loud"), "[]",
              () -> hive.getFunctions(db, "*"));
    }

    static void constraints() {
        check("getPrimaryKeys", "[]",
              () -> hive.getPrimaryKeys(new PrimaryKeysRequest(db, "sales")));
        check("getForeignKeys", "[]",
              () -> hive.getForeignKeys(new ForeignKeysRequest(null, null, db, "sales")));
        if (major >= 3)
            for (String kind : List.of("Unique", "NotNull", "Default", "Check"))
                check("get" + kind + "Constraints", "[]", () ->
                    call(hive, "get" + kind + "Constraints", request(kind + "Constraints")));
    }

    /** The test has put a file into this table, and sees later that it is gone. */
    static void truncation() {
        check("truncateTable", () -> call(hive, "truncateTable", "ns", db, null), "true",
              () -> hive.tableExists("ns", db));
    }

    static void drops() {
        check("dropTable", () -> hive.dropTable(db, "goods"), "[sales, seen]",
              () -> sorted(hive.getAllTables(db)));
        check("dropDatabase with tables", () -> hive.dropDatabase(db), "InvalidOperationException",
              () -> null);
        check("dropDatabase with cascade", () -> hive.dropDatabase(db, true, false, true),
              "NoSuchObjectException", () -> hive.getDatabase(db));
    }

    public static void main(String[] words) throws Exception {
        major = words[1].charAt(0) - '0';
        db = "of_hive" + major;
        Class<?> kind = major == 2 ? Class.forName("org.apache.hadoop.hive.conf.HiveConf")
                                   : Configuration.class;
        Configuration settings = (Configuration) kind.getConstructor().newInstance();
        settings.set("hive.metastore.uris", words[0]);
        hive = (IMetaStoreClient) Class.forName(PACKAGE + "HiveMetaStoreClient")
            .getConstructor(kind).newInstance(settings);
        databases();
        tables();
        partitions();
        statistics();
        functions();
        constraints();
        if (major >= 3)
            truncation();
        drops();
        hive.close();
    }
}
