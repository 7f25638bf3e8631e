// SPDX-License-Identifier: Apache-2.0
// Takes the place of Unity Catalog's connector to Spark, which Maven Central lacks. Delta sends the
// requests of /delta/v1 by itself when it finds this class name around a catalog of this package.
// The requests for schemas and external tables go through the connector's own two libraries.
package io.unitycatalog.spark;

import io.unitycatalog.client.ApiClient;
import io.unitycatalog.client.ApiClientBuilder;
import io.unitycatalog.client.ApiException;
import io.unitycatalog.client.api.SchemasApi;
import io.unitycatalog.client.api.TablesApi;
import io.unitycatalog.client.auth.TokenProvider;
import io.unitycatalog.client.model.CreateSchema;
import io.unitycatalog.client.model.CreateTable;
import io.unitycatalog.client.model.DataSourceFormat;
import io.unitycatalog.client.model.TableType;
import io.unitycatalog.hadoop.UCCredentialHadoopConfs;
import java.net.URI;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.Callable;
import org.apache.spark.sql.SparkSession;
import org.apache.spark.sql.connector.catalog.Column;
import org.apache.spark.sql.connector.catalog.DelegatingCatalogExtension;
import org.apache.spark.sql.connector.catalog.Identifier;
import org.apache.spark.sql.connector.catalog.Table;
import org.apache.spark.sql.connector.expressions.Transform;
import org.apache.spark.sql.delta.catalog.DeltaCatalog;
import org.apache.spark.sql.util.CaseInsensitiveStringMap;

public class UCSingleCatalog extends DeltaCatalog {
    private String catalog, uri;
    private TokenProvider token;
    private ApiClient client;

    private static <T> T ask(Callable<T> request) {
        try {
            return request.call();
        } catch (Exception failure) {
            throw new IllegalStateException(failure);
        }
    }

    public class OlderRoutes extends DelegatingCatalogExtension {
        @Override public String name() { return catalog; }
        @Override public String[] defaultNamespace() { return new String[0]; }
        @Override public boolean tableExists(Identifier table) { return false; }
        @Override public Map<String, String> loadNamespaceMetadata(String[] of) { return Map.of(); }

        @Override
        public boolean namespaceExists(String[] schema) {
            try {
                return new SchemasApi(client).getSchema(catalog + "." + schema[0]) != null;
            } catch (ApiException failure) {
                if (failure.getCode() == 404) return false;
                throw new IllegalStateException(failure);
            }
        }

        @Override
        public void createNamespace(String[] schema, Map<String, String> properties) {
            ask(() -> new SchemasApi(client).createSchema(
                new CreateSchema().catalogName(catalog).name(schema[0]).properties(properties)));
        }

        @Override
        public boolean dropNamespace(String[] schema, boolean cascade) {
            ask(() -> new SchemasApi(client).deleteSchema(catalog + "." + schema[0], cascade));
            return true;
        }

        @Override
        public Table createTable(Identifier table, Column[] columns, Transform[] partitions,
                                 Map<String, String> properties) {
            ask(() -> new TablesApi(client).createTable(new CreateTable()
                .catalogName(catalog).schemaName(table.namespace()[0]).name(table.name())
                .tableType(TableType.EXTERNAL).dataSourceFormat(DataSourceFormat.DELTA)
                .storageLocation(properties.get("location"))));
            return null;
        }

        @Override
        public boolean dropTable(Identifier table) {
            ask(() -> new TablesApi(client).deleteTable(
                String.join(".", catalog, table.namespace()[0], table.name())));
            return true;
        }
    }

    @Override
    public void initialize(String name, CaseInsensitiveStringMap options) {
        catalog = name;
        uri = options.get("uri");
        token = TokenProvider.create(Map.of("type", "static", "token", options.get("token")));
        client = ApiClientBuilder.create().uri(uri).tokenProvider(token).build();
        setDelegateCatalog(new OlderRoutes());
        super.initialize(name, options);
    }

    // Spark writes the log of an external table before the catalog knows the table.
    @Override
    public Table createTable(Identifier table, Column[] columns, Transform[] partitions,
                             Map<String, String> properties) {
        Map<String, String> withKeys = new HashMap<>(properties);
        String folder = properties.get("location");
        if (folder != null)
            ask(() -> UCCredentialHadoopConfs.builder(uri, URI.create(folder).getScheme())
                .tokenProvider(token).apiClient(client)
                .hadoopConf(SparkSession.active().sparkContext().hadoopConfiguration())
                .buildForPath(folder, UCCredentialHadoopConfs.PathOperation.PATH_CREATE_TABLE))
                .forEach((key, value) -> withKeys.putAll(Map.of(key, value, "option." + key, value)));
        return super.createTable(table, columns, partitions, withKeys);
    }
}
