// SPDX-License-Identifier: Apache-2.0
// Takes the place of Unity Catalog's connector to Spark. Delta sends the requests of /delta/v1 by
// itself when it finds this class name around a catalog of this package. Tables can be created,
// read and written, but not listed, renamed or dropped.
package io.unitycatalog.spark;

import java.util.Map;
import org.apache.spark.sql.connector.catalog.DelegatingCatalogExtension;
import org.apache.spark.sql.connector.catalog.Identifier;
import org.apache.spark.sql.delta.catalog.DeltaCatalog;
import org.apache.spark.sql.util.CaseInsensitiveStringMap;

public class UCSingleCatalog extends DeltaCatalog {
    public static class Empty extends DelegatingCatalogExtension {
        private final String name;

        Empty(String name) { this.name = name; }

        @Override public String name() { return name; }
        @Override public String[] defaultNamespace() { return new String[0]; }
        @Override public boolean tableExists(Identifier table) { return false; }
        @Override public Map<String, String> loadNamespaceMetadata(String[] of) { return Map.of(); }
    }

    @Override
    public void initialize(String name, CaseInsensitiveStringMap options) {
        setDelegateCatalog(new Empty(name));
        super.initialize(name, options);
    }
}
