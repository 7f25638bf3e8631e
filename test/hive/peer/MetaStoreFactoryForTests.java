// SPDX-License-Identifier: Apache-2.0
package org.apache.hadoop.hive.metastore.client;

import java.util.List;
import org.apache.hadoop.hive.metastore.conf.MetastoreConf;
import org.apache.hadoop.hive.metastore.minihms.MiniHMS;
import org.junit.runner.Description;
import org.junit.runner.JUnitCore;
import org.junit.runner.Request;

/** Hides Hive's class of this name, so that its client tests use the server of the settings. */
public final class MetaStoreFactoryForTests {
    public static List<Object[]> getMetaStores() throws Exception {
        Object server = new MiniHMS.Builder().setConf(MetastoreConf.newMetastoreConf())
                            .setType(MiniHMS.MiniHMSType.CLUSTER).build();
        return List.<Object[]>of(new Object[] {"server", server});
    }

    /** Each argument is CLASS or CLASS.METHOD. */
    public static void main(String[] tests) throws Exception {
        String prefix = MetaStoreFactoryForTests.class.getPackageName() + ".";
        for (String test : tests) {
            String[] parts = test.split("\\.");
            String name = parts[0];
            Class<?> type = Class.forName(prefix + name);
            Request request = Request.aClass(type);
            if (parts.length > 1)
                request = request.filterWith(
                    Description.createTestDescription(type, parts[1] + "[server]"));
            var result = new JUnitCore().run(request);
            System.out.println("ran " + result.getRunCount());
            for (var failure : result.getFailures())
                System.out.println("failed " + name + "." +
                                   failure.getDescription().getMethodName().replace("[server]", "") +
                                   " " + failure.getException());
        }
        System.exit(0);
    }
}
