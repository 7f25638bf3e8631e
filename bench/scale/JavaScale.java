// SPDX-License-Identifier: Apache-2.0
import com.sun.management.OperatingSystemMXBean;
import java.lang.management.ManagementFactory;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.hadoop.conf.Configuration;
import org.apache.iceberg.FileScanTask;
import org.apache.iceberg.Table;
import org.apache.iceberg.catalog.TableIdentifier;
import org.apache.iceberg.expressions.Expression;
import org.apache.iceberg.expressions.Expressions;
import org.apache.iceberg.io.CloseableIterable;
import org.apache.iceberg.rest.RESTCatalog;

/**
 * Iceberg's Java library does the work on the table ns.t by itself: {@code URI WAREHOUSE WORK}.
 * Prints the CPU seconds of the process for that work, and the files that it found or deleted. A
 * plan of one day comes first and does not count: it loads the classes.
 */
class JavaScale {
  public static void main(String[] arguments) throws Exception {
    RESTCatalog catalog = new RESTCatalog();
    catalog.setConf(new Configuration());
    catalog.initialize("tarn", Map.of("uri", arguments[0], "warehouse", arguments[1]));
    Table table = catalog.loadTable(TableIdentifier.of("ns", "t"));
    OperatingSystemMXBean system = ManagementFactory.getPlatformMXBean(OperatingSystemMXBean.class);
    plan(table, Expressions.equal("day", 100));
    long start = system.getProcessCpuTime();
    long files =
        switch (arguments[2]) {
          case "plan all" -> plan(table, Expressions.alwaysTrue());
          case "plan one day" -> plan(table, Expressions.equal("day", 500));
          case "plan one value" -> plan(table, Expressions.equal("c3", 100L));
          case "expire" -> expire(table);
          default -> throw new IllegalArgumentException(arguments[2]);
        };
    System.out.println((system.getProcessCpuTime() - start) / 1e9 + " " + files);
    catalog.close();
  }

  private static long plan(Table table, Expression filter) throws Exception {
    long files = 0;
    try (CloseableIterable<FileScanTask> tasks = table.newScan().filter(filter).planFiles()) {
      for (FileScanTask task : tasks) {
        files += task.file().recordCount() > 0 ? 1 : 0;
      }
    }
    return files;
  }

  private static long expire(Table table) {
    AtomicLong files = new AtomicLong();
    table
        .expireSnapshots()
        .expireOlderThan(System.currentTimeMillis() + 60000)
        .retainLast(1)
        .deleteWith(
            path -> {
              table.io().deleteFile(path);
              files.incrementAndGet();
            })
        .commit();
    return files.get();
  }
}
