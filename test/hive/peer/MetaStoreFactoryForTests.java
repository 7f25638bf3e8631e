// SPDX-License-Identifier: Apache-2.0
package org.apache.hadoop.hive.metastore.client;

import java.util.List;
import org.apache.hadoop.hive.metastore.conf.MetastoreConf;
import org.apache.hadoop.hive.metastore.minihms.MiniHMS;
import org.junit.runner.JUnitCore;

/** Hides Hive's class of this name, so that its client tests use the server of the settings. */
public final class MetaStoreFactoryForTests {
    public static List<Object[]> getMetaStores() throws Exception {
        Object server = new MiniHMS.Builder().setConf(MetastoreConf.newMetastoreConf())
                            .setType(MiniHMS.MiniHMSType.CLUSTER).build();
        return List.<Object[]>of(new Object[] {"server", server});
    }

    public static void main(String[] classes) throws Exception {
        String prefix = MetaStoreFactoryForTests.class.getPackageName() + ".";
        for (String name : classes) {
            var result = JUnitCore.runClasses(Class.forName(prefix + name));
            System.out.println("ran " + result.getRunCount());
            for (var failure : result.getFailures())
                System.out.println("failed " + name + "." +
                                   failure.getDescription().getMethodName().replace("[server]", "") +
                                   " " + failure.getException());
        }
        System.exit(0);
    }
}
