# SPDX-License-Identifier: Apache-2.0
# tools/openapi.py writes the rest of this file from routes.def.
openapi: "3.0.3"
"info":
  "title": "tarn management API"
  version: "1"
  description: "Later releases may add routes, fields and values."
  license:
    "name": "Apache-2.0"
servers:
  - {"url": "/"}
security:
  - {"bearer": []}
  - {}
"tags":
  - {"name": "The server", "description": "See docs/reference/conditions.md."}
  - {"name": "Warehouses", "description": "See docs/reference/iceberg.md."}
  - {"name": "Deletion", "description": "See docs/reference/deletion.md."}
  - {"name": "Tables", "description": "See docs/reference/iceberg.md."}
  - {"name": "Readers", "description": "See docs/guides/table-readers.md."}
  - {"name": "Erasures", "description": "See docs/reference/erasure.md."}
  - {"name": "Points in time", "description": "See docs/reference/points.md."}
  - {"name": "Replicas", "description": "See docs/reference/replicas.md."}
  - {"name": "Webhooks", "description": "See docs/guides/webhooks.md."}
  - {"name": "Pipelines", "description": "See docs/reference/pipeline-api.md."}
  - {"name": "Costs", "description": "See docs/reference/costs.md."}
  - {"name": "Jobs", "description": "See docs/reference/jobs.md."}
  - {"name": "Workers", "description": "See docs/reference/worker-protocol.md."}
  - {"name": "Access", "description": "See docs/reference/access-api.md."}
  - {"name": "Polaris catalogs", "description": "See docs/reference/iceberg.md."}
  - {"name": "Policies", "description": "See docs/guides/policies.md."}
"paths":
  "/management/v1/info":
    "get":
      operationId: "getInfo"
      "tags": ["The server"]
      summary: "Names the server and its version."
      x-access-rule: "INFO"
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Info"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/openapi.yaml":
    "get":
      operationId: "getOpenApi"
      "tags": ["The server"]
      summary: "Returns the OpenAPI document of this API."
      x-access-rule: "INFO"
      responses:
        "200": {"description": "Success", "content": {"text/yaml": {"schema": {"type": "string"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/conditions":
    "get":
      operationId: "listConditions"
      "tags": ["The server"]
      summary: "Lists what the cluster cannot do at present. It needs no quorum."
      x-access-rule: "CONDITION_LIST"
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/ConditionList"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/admin-address":
    "get":
      operationId: "getAdminAddress"
      "tags": ["The server"]
      summary: "Says where the admin port of this node listens."
      x-access-rule: "DEBUG_READ"
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/AdminAddress"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/warehouse":
    "get":
      operationId: "listWarehouses"
      "tags": ["Warehouses"]
      summary: "Lists the warehouses."
      x-access-rule: "WAREHOUSE_LIST"
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/WarehouseList"}}}}
        default: {"$ref": "#/components/responses/Error"}
    "post":
      operationId: "createWarehouse"
      "tags": ["Warehouses"]
      summary: "Creates a warehouse."
      x-access-rule: "WAREHOUSE_CREATE"
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/WarehouseRequest"}}}
      responses:
        "201": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Warehouse"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/warehouse/{warehouse}":
    "get":
      operationId: "getWarehouse"
      "tags": ["Warehouses"]
      summary: "Shows a warehouse, without its secrets."
      x-access-rule: "WAREHOUSE_SHOW"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Warehouse"}}}}
        default: {"$ref": "#/components/responses/Error"}
    "post":
      operationId: "updateWarehouse"
      "tags": ["Warehouses"]
      summary: "Changes the given settings of a warehouse."
      x-access-rule: "WAREHOUSE_UPDATE"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/WarehouseSettings"}}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Warehouse"}}}}
        default: {"$ref": "#/components/responses/Error"}
    delete:
      operationId: "dropWarehouse"
      "tags": ["Warehouses"]
      summary: "Drops an empty warehouse."
      x-access-rule: "WAREHOUSE_DROP"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
        - {"name": "force", "in": "query", "schema": {"type": "boolean"}, "description": "True also drops a protected warehouse, and forgets its dropped tables. Their files stay."}
        - {"name": "below-window", "in": "query", "schema": {"type": "boolean"}, "description": "True also gives up the dropped tables and views that the history window keeps."}
      responses:
        "204": {"description": "Success"}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/warehouse/{warehouse}/storage":
    "post":
      operationId: "updateStorage"
      "tags": ["Warehouses"]
      summary: "Does the same as updateWarehouse, at Lakekeeper's path."
      x-access-rule: "WAREHOUSE_UPDATE"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/WarehouseSettings"}}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Warehouse"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/warehouse/{warehouse}/storage-credential":
    "post":
      operationId: "updateStorageCredential"
      "tags": ["Warehouses"]
      summary: "Does the same as updateWarehouse, at Lakekeeper's path."
      x-access-rule: "WAREHOUSE_UPDATE"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/WarehouseSettings"}}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Warehouse"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/warehouse/{warehouse}/delete-profile":
    "post":
      operationId: "updateDeleteProfile"
      "tags": ["Warehouses"]
      summary: "Does the same as updateWarehouse, at Lakekeeper's path."
      x-access-rule: "WAREHOUSE_UPDATE"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/WarehouseSettings"}}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Warehouse"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/warehouse/{warehouse}/validate":
    "post":
      operationId: "validateWarehouse"
      "tags": ["Warehouses"]
      summary: "Writes, reads, lists and deletes a test file in the warehouse's store."
      x-access-rule: "WAREHOUSE_VALIDATE"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Validation"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/warehouse/{warehouse}/storage/validate-access":
    "post":
      operationId: "validateStorageAccess"
      "tags": ["Warehouses"]
      summary: "Does the same as validateWarehouse, at Lakekeeper's path."
      x-access-rule: "WAREHOUSE_VALIDATE"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Validation"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/warehouse/{warehouse}/safeguards":
    "get":
      operationId: "getSafeguards"
      "tags": ["Warehouses"]
      summary: "Says whether clients can delete files without tarn, and whether the bucket keeps versions."
      x-access-rule: "WAREHOUSE_VALIDATE"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/SafeguardList"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/warehouse/{warehouse}/ownership":
    "get":
      operationId: "getOwnership"
      "tags": ["Deletion"]
      summary: "Says whether this cluster may delete files in the warehouse."
      x-access-rule: "WAREHOUSE_OWNERSHIP"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Ownership"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/warehouse/{warehouse}/ownership/tables":
    "get":
      operationId: "listTableOwnership"
      "tags": ["Deletion"]
      summary: "Compares each table with the metadata files in its folder."
      x-access-rule: "WAREHOUSE_OWNERSHIP"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
        - {"name": "pageToken", "in": "query", "schema": {"type": "string"}, "description": "Pass the next-page-token of the previous page."}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/TableOwnershipList"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/warehouse/{warehouse}/take-over":
    "post":
      operationId: "takeOver"
      "tags": ["Deletion"]
      summary: "Lets this cluster delete files of the warehouse, or of imported and exported tables."
      x-access-rule: "WAREHOUSE_TAKE_OVER"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/TakeOver"}}}
      responses:
        "204": {"description": "Success"}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/warehouse/{warehouse}/export":
    "post":
      operationId: "markExported"
      "tags": ["Deletion"]
      summary: "Notes that another catalog uses the given tables, so that none of their files is deleted until a take-over."
      x-access-rule: "TABLE_EXPORT"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/Export"}}}
      responses:
        "204": {"description": "Success"}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/warehouse/{warehouse}/deleted-tabulars":
    "get":
      operationId: "listDropped"
      "tags": ["Deletion"]
      summary: "Lists the dropped tables and views that can still be restored."
      x-access-rule: "DROPPED_LIST"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
        - {"name": "pageSize", "in": "query", "schema": {"type": "integer", "format": "int64"}, "description": "The default and the maximum are 1,000."}
        - {"name": "pageToken", "in": "query", "schema": {"type": "string"}, "description": "Pass the next-page-token of the previous page."}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/DroppedList"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/warehouse/{warehouse}/deleted-tabulars/undrop":
    "post":
      operationId: "undrop"
      "tags": ["Deletion"]
      summary: "Restores all the given tables and views, or none. It refuses a table that has lost files."
      x-access-rule: "OBJECT_UNDROP"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
        - {"name": "force", "in": "query", "schema": {"type": "boolean"}, "description": "True also restores a table whose current snapshot has lost files."}
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/DroppedTargets"}}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/UndroppedList"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/warehouse/{warehouse}/deleted-tabulars/expire":
    "post":
      operationId: "expireDropped"
      "tags": ["Deletion"]
      summary: "Ends the time in which the given drops can be undone."
      x-access-rule: "DROPPED_EXPIRE"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
        - {"name": "below-window", "in": "query", "schema": {"type": "boolean"}, "description": "True also gives up the dropped tables and views that the history window keeps."}
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/DroppedTargets"}}}
      responses:
        "204": {"description": "Success"}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/warehouse/{warehouse}/left-files":
    "get":
      operationId: "listLeftFiles"
      "tags": ["Deletion"]
      summary: "Lists the tables that were dropped without a purge, and whose files are still there."
      x-access-rule: "DROPPED_LIST"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
        - {"name": "pageSize", "in": "query", "schema": {"type": "integer", "format": "int64"}, "description": "The default and the maximum are 1,000."}
        - {"name": "pageToken", "in": "query", "schema": {"type": "string"}, "description": "Pass the next-page-token of the previous page."}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/LeftFilesList"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/warehouse/{warehouse}/left-files/purge":
    "post":
      operationId: "purgeLeftFiles"
      "tags": ["Deletion"]
      summary: "Deletes the files of such a table, as soon as it cannot be restored any more."
      x-access-rule: "DROPPED_PURGE"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/LeftFilesTarget"}}}
      responses:
        "204": {"description": "Success"}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/warehouse/{warehouse}/files/why":
    "post":
      operationId: "explainFile"
      "tags": ["Deletion"]
      summary: "Says why a file is kept, or why it was deleted."
      x-access-rule: "FILE_WHY"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/FileQuestion"}}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/FileExplanation"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/warehouse/{warehouse}/files/restored":
    "get":
      operationId: "listRestoredPaths"
      "tags": ["Deletion"]
      summary: "Lists the paths that are protected against deletion."
      x-access-rule: "FILE_WHY"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
        - {"name": "pageSize", "in": "query", "schema": {"type": "integer", "format": "int64"}, "description": "The default and the maximum are 1,000."}
        - {"name": "pageToken", "in": "query", "schema": {"type": "string"}, "description": "Pass the next-page-token of the previous page."}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/RestoredPathList"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/warehouse/{warehouse}/files/restore":
    "post":
      operationId: "restorePath"
      "tags": ["Deletion"]
      summary: "Protects a file or a folder against deletion. It cannot bring back a deleted file."
      x-access-rule: "FILE_RESTORE"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/FilePath"}}}
      responses:
        "204": {"description": "Success"}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/warehouse/{warehouse}/files/release":
    "post":
      operationId: "releasePath"
      "tags": ["Deletion"]
      summary: "Ends the protection of a restored path."
      x-access-rule: "FILE_RESTORE"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/FilePath"}}}
      responses:
        "204": {"description": "Success"}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/warehouse/{warehouse}/purges":
    "get":
      operationId: "listPurges"
      "tags": ["Deletion"]
      summary: "Shows the progress of up to 1,000 removals of dropped objects."
      x-access-rule: "PURGE_LIST"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/PurgeList"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/warehouse/{warehouse}/namespaces/{namespace}/tables/{table}/borrowers":
    "get":
      operationId: "listBorrowers"
      "tags": ["Deletion"]
      summary: "Lists the tables that reference files of this table."
      x-access-rule: "BORROWER_LIST"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
        - {"name": "namespace", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Put the character U+001F between the levels."}
        - {"name": "table", "in": "path", "required": true, "schema": {"type": "string"}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/BorrowerList"}}}}
        default: {"$ref": "#/components/responses/Error"}
    "post":
      operationId: "revokeBorrower"
      "tags": ["Deletion"]
      summary: "Sets whether the table's files are kept for a borrower."
      x-access-rule: "BORROWER_REVOKE"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
        - {"name": "namespace", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Put the character U+001F between the levels."}
        - {"name": "table", "in": "path", "required": true, "schema": {"type": "string"}}
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/Revocation"}}}
      responses:
        "204": {"description": "Success"}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/warehouse/{warehouse}/protection":
    "get":
      operationId: "getWarehouseProtection"
      "tags": ["Tables"]
      summary: "Says whether the warehouse is protected against a drop."
      x-access-rule: "WAREHOUSE_PROTECTION"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Protection"}}}}
        default: {"$ref": "#/components/responses/Error"}
    "post":
      operationId: "protectWarehouse"
      "tags": ["Tables"]
      summary: "Sets the warehouse's protection."
      x-access-rule: "WAREHOUSE_PROTECT"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/Protection"}}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Protection"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/warehouse/{warehouse}/namespaces/{namespace}/protection":
    "get":
      operationId: "getNamespaceProtection"
      "tags": ["Tables"]
      summary: "Says whether the namespace is protected against a drop."
      x-access-rule: "NAMESPACE_PROTECTION"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
        - {"name": "namespace", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Put the character U+001F between the levels."}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Protection"}}}}
        default: {"$ref": "#/components/responses/Error"}
    "post":
      operationId: "protectNamespace"
      "tags": ["Tables"]
      summary: "Sets the namespace's protection."
      x-access-rule: "NAMESPACE_PROTECT"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
        - {"name": "namespace", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Put the character U+001F between the levels."}
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/Protection"}}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Protection"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/warehouse/{warehouse}/namespaces/{namespace}/tables/{table}/protection":
    "get":
      operationId: "getTableProtection"
      "tags": ["Tables"]
      summary: "Says whether the table is protected against a drop."
      x-access-rule: "TABLE_PROTECTION"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
        - {"name": "namespace", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Put the character U+001F between the levels."}
        - {"name": "table", "in": "path", "required": true, "schema": {"type": "string"}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Protection"}}}}
        default: {"$ref": "#/components/responses/Error"}
    "post":
      operationId: "protectTable"
      "tags": ["Tables"]
      summary: "Sets the table's protection."
      x-access-rule: "TABLE_PROTECT"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
        - {"name": "namespace", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Put the character U+001F between the levels."}
        - {"name": "table", "in": "path", "required": true, "schema": {"type": "string"}}
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/Protection"}}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Protection"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/warehouse/{warehouse}/namespaces/{namespace}/views/{view}/protection":
    "get":
      operationId: "getViewProtection"
      "tags": ["Tables"]
      summary: "Says whether the view is protected against a drop."
      x-access-rule: "VIEW_PROTECTION"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
        - {"name": "namespace", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Put the character U+001F between the levels."}
        - {"name": "view", "in": "path", "required": true, "schema": {"type": "string"}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Protection"}}}}
        default: {"$ref": "#/components/responses/Error"}
    "post":
      operationId: "protectView"
      "tags": ["Tables"]
      summary: "Sets the view's protection."
      x-access-rule: "VIEW_PROTECT"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
        - {"name": "namespace", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Put the character U+001F between the levels."}
        - {"name": "view", "in": "path", "required": true, "schema": {"type": "string"}}
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/Protection"}}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Protection"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/warehouse/{warehouse}/namespaces/{namespace}/tables/{table}/advice":
    "get":
      operationId: "getAdvice"
      "tags": ["Tables"]
      summary: "Says which maintenance the table needs."
      x-access-rule: "TABLE_ADVICE"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
        - {"name": "namespace", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Put the character U+001F between the levels."}
        - {"name": "table", "in": "path", "required": true, "schema": {"type": "string"}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/AdviceList"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/warehouse/{warehouse}/namespaces/{namespace}/tables/{table}/committers":
    "post":
      operationId: "listCommitters"
      "tags": ["Tables"]
      summary: "Says who has committed snapshots of a table. It changes nothing."
      x-access-rule: "TABLE_COMMITTERS"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
        - {"name": "namespace", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Put the character U+001F between the levels."}
        - {"name": "table", "in": "path", "required": true, "schema": {"type": "string"}}
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/CommitterRequest"}}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/CommitterList"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/warehouse/{warehouse}/namespaces/{namespace}/tables/{table}/delta-log":
    "get":
      operationId: "getDeltaLog"
      "tags": ["Tables"]
      summary: "Names the newest version of the table's Delta log."
      x-access-rule: "TABLE_DELTA_LOG"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
        - {"name": "namespace", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Put the character U+001F between the levels."}
        - {"name": "table", "in": "path", "required": true, "schema": {"type": "string"}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/DeltaLog"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/warehouse/{warehouse}/namespaces/{namespace}/tables/{table}/readers":
    "get":
      operationId: "listReaders"
      "tags": ["Readers"]
      summary: "Lists who has been given a way to the table's rows, on any node."
      x-access-rule: "READER_LIST"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
        - {"name": "namespace", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Put the character U+001F between the levels."}
        - {"name": "table", "in": "path", "required": true, "schema": {"type": "string"}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/ReaderList"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/warehouse/{warehouse}/readers":
    "post":
      operationId: "listReadsOfUser"
      "tags": ["Readers"]
      summary: "Lists the tables that a user has read, dropped ones too."
      x-access-rule: "READER_SEARCH"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/ReaderQuestion"}}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/ReaderList"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/warehouse/{warehouse}/table-search":
    "post":
      operationId: "searchTables"
      "tags": ["Readers"]
      summary: "Finds the tables that have a column, or that nobody has read for some time."
      x-access-rule: "TABLE_SEARCH"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/TableQuestion"}}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/FoundTables"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/warehouse/{warehouse}/erasures":
    "post":
      operationId: "planErasure"
      "tags": ["Erasures"]
      summary: "Makes the plan of an erasure. Workers then search its tables, and nothing changes. A plan that nobody starts is deleted after a day."
      x-access-rule: "ERASURE_PLAN"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/ErasureRequest"}}}
      responses:
        "201": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Erasure"}}}}
        default: {"$ref": "#/components/responses/Error"}
    "get":
      operationId: "listErasures"
      "tags": ["Erasures"]
      summary: "Lists the erasures of a warehouse, the oldest first."
      x-access-rule: "ERASURE_LIST"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
        - {"name": "pageToken", "in": "query", "schema": {"type": "string"}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/ErasureList"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/warehouse/{warehouse}/erasures/{name}":
    "get":
      operationId: "getErasure"
      "tags": ["Erasures"]
      summary: "Says what still has the rows of an erasure, and what was checked."
      x-access-rule: "ERASURE_SHOW"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
        - {"name": "name", "in": "path", "required": true, "schema": {"type": "string"}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/ErasureReport"}}}}
        default: {"$ref": "#/components/responses/Error"}
    "post":
      operationId: "startErasure"
      "tags": ["Erasures"]
      summary: "Starts a plan once all its tables are searched, or brings the deadline of a running erasure forward."
      x-access-rule: "ERASURE_START"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
        - {"name": "name", "in": "path", "required": true, "schema": {"type": "string"}}
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/ErasureStart"}}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Erasure"}}}}
        default: {"$ref": "#/components/responses/Error"}
    delete:
      operationId: "cancelErasure"
      "tags": ["Erasures"]
      summary: "Deletes a plan, or ends an erasure without a proof. The snapshots that remain can then be restored again."
      x-access-rule: "ERASURE_CANCEL"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
        - {"name": "name", "in": "path", "required": true, "schema": {"type": "string"}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Erasure"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/tasks/{id}/erasure":
    "post":
      operationId: "getErasureOrder"
      "tags": ["Erasures"]
      summary: "Gives the filter to the worker that has a task of the kind tarn.erase-rows. Only tarn's own workers use it."
      x-access-rule: "TASK_ERASURE"
      parameters:
        - {"name": "id", "in": "path", "required": true, "schema": {"type": "integer", "format": "int64"}}
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/ErasureFence"}}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/ErasureOrder"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/warehouse/{warehouse}/points":
    "get":
      operationId: "listPoints"
      "tags": ["Points in time"]
      summary: "Lists the named points, the oldest moment first."
      x-access-rule: "POINT_LIST"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/PointList"}}}}
        default: {"$ref": "#/components/responses/Error"}
    "post":
      operationId: "createPoint"
      "tags": ["Points in time"]
      summary: "Gives a moment a name, and keeps its tables and files."
      x-access-rule: "POINT_CREATE"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/PointRequest"}}}
      responses:
        "201": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Point"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/warehouse/{warehouse}/points/{name}":
    "get":
      operationId: "getPoint"
      "tags": ["Points in time"]
      summary: "Shows a point."
      x-access-rule: "POINT_SHOW"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
        - {"name": "name", "in": "path", "required": true, "schema": {"type": "string"}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Point"}}}}
        default: {"$ref": "#/components/responses/Error"}
    "post":
      operationId: "keepPoint"
      "tags": ["Points in time"]
      summary: "Changes when a point expires."
      x-access-rule: "POINT_KEEP"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
        - {"name": "name", "in": "path", "required": true, "schema": {"type": "string"}}
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/PointKeeping"}}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Point"}}}}
        default: {"$ref": "#/components/responses/Error"}
    delete:
      operationId: "dropPoint"
      "tags": ["Points in time"]
      summary: "Drops a point. What only this point has kept can be deleted afterwards."
      x-access-rule: "POINT_DROP"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
        - {"name": "name", "in": "path", "required": true, "schema": {"type": "string"}}
      responses:
        "204": {"description": "Success"}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/warehouse/{warehouse}/diff":
    "post":
      operationId: "diffMoments"
      "tags": ["Points in time"]
      summary: "Lists the namespaces, tables and views that differ between two moments."
      x-access-rule: "HISTORY_DIFF"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/DiffRequest"}}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Diff"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/warehouse/{warehouse}/restore":
    "post":
      operationId: "restoreMoment"
      "tags": ["Points in time"]
      summary: "Sets a table, a namespace or the warehouse back to a moment, in one atomic change."
      x-access-rule: "HISTORY_RESTORE"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/RestoreRequest"}}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Restoration"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/replicas":
    "get":
      operationId: "listReplicas"
      "tags": ["Replicas"]
      summary: "Lists the warehouses that are standbys, were promoted or are fenced."
      x-access-rule: "REPLICA_LIST"
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/ReplicaList"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/warehouse/{warehouse}/replica":
    "get":
      operationId: "getReplica"
      "tags": ["Replicas"]
      summary: "Shows how far a standby is."
      x-access-rule: "REPLICA_SHOW"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Replica"}}}}
        default: {"$ref": "#/components/responses/Error"}
    "post":
      operationId: "createReplica"
      "tags": ["Replicas"]
      summary: "Makes the warehouse a standby, or gives a standby new settings."
      x-access-rule: "REPLICA_CREATE"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/ReplicaRequest"}}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Replica"}}}}
        default: {"$ref": "#/components/responses/Error"}
    delete:
      operationId: "dropReplica"
      "tags": ["Replicas"]
      summary: "Makes a standby or a fenced warehouse an ordinary one."
      x-access-rule: "REPLICA_DROP"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
        - {"name": "force", "in": "query", "schema": {"type": "boolean"}, "description": "True also ends a fence, or a standby that has no complete copy."}
      responses:
        "204": {"description": "Success"}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/warehouse/{warehouse}/replica/promote":
    "post":
      operationId: "promoteReplica"
      "tags": ["Replicas"]
      summary: "Makes a standby writable. A planned promotion has ended when the state is promoted."
      x-access-rule: "REPLICA_PROMOTE"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/Promotion"}}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Replica"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/warehouse/{warehouse}/replica/check":
    "post":
      operationId: "checkReplica"
      "tags": ["Replicas"]
      summary: "Fails as a creation or a promotion would, and changes nothing."
      x-access-rule: "REPLICA_CHECK"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/ReplicaCheck"}}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Replica"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/warehouse/{warehouse}/replica/fence":
    "post":
      operationId: "fenceWarehouse"
      "tags": ["Replicas"]
      summary: "Makes a source read-only, and pauses its pipelines."
      x-access-rule: "REPLICA_FENCE"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/Fencing"}}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Replica"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/warehouse/{warehouse}/replica/lost":
    "post":
      operationId: "listLostChanges"
      "tags": ["Replicas"]
      summary: "Lists what a source has committed after the moment of its standby."
      x-access-rule: "REPLICA_LOST"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/LostRequest"}}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/LostChanges"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/warehouse/{warehouse}/replica/changes":
    "post":
      operationId: "listReplicaChanges"
      "tags": ["Replicas"]
      summary: "Tells tarn's own workers what has changed. Its form may change between releases."
      x-access-rule: "REPLICA_CHANGES"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/ReplicaCursor"}}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/ReplicaListing"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/warehouse/{warehouse}/replica/report":
    "post":
      operationId: "reportReplica"
      "tags": ["Replicas"]
      summary: "Takes a round from tarn's own worker. Its form may change between releases."
      x-access-rule: "REPLICA_REPORT"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/ReplicaReport"}}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/ReplicaOrders"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/warehouse/{warehouse}/webhooks":
    "get":
      operationId: "listWebhooks"
      "tags": ["Webhooks"]
      summary: "Lists the webhooks."
      x-access-rule: "WEBHOOK_LIST"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/WebhookList"}}}}
        default: {"$ref": "#/components/responses/Error"}
    "post":
      operationId: "createWebhook"
      "tags": ["Webhooks"]
      summary: "Creates a webhook."
      x-access-rule: "WEBHOOK_CREATE"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/WebhookRequest"}}}
      responses:
        "201": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/WebhookSecret"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/warehouse/{warehouse}/webhooks/{name}":
    "get":
      operationId: "getWebhook"
      "tags": ["Webhooks"]
      summary: "Shows a webhook and its progress."
      x-access-rule: "WEBHOOK_SHOW"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
        - {"name": "name", "in": "path", "required": true, "schema": {"type": "string"}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Webhook"}}}}
        default: {"$ref": "#/components/responses/Error"}
    delete:
      operationId: "deleteWebhook"
      "tags": ["Webhooks"]
      summary: "Deletes a webhook."
      x-access-rule: "WEBHOOK_DELETE"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
        - {"name": "name", "in": "path", "required": true, "schema": {"type": "string"}}
      responses:
        "204": {"description": "Success"}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/warehouse/{warehouse}/webhooks/{name}/pause":
    "post":
      operationId: "pauseWebhook"
      "tags": ["Webhooks"]
      summary: "Stops the deliveries."
      x-access-rule: "WEBHOOK_PAUSE"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
        - {"name": "name", "in": "path", "required": true, "schema": {"type": "string"}}
      responses:
        "204": {"description": "Success"}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/warehouse/{warehouse}/webhooks/{name}/resume":
    "post":
      operationId: "resumeWebhook"
      "tags": ["Webhooks"]
      summary: "Continues the deliveries."
      x-access-rule: "WEBHOOK_RESUME"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
        - {"name": "name", "in": "path", "required": true, "schema": {"type": "string"}}
      responses:
        "204": {"description": "Success"}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/warehouse/{warehouse}/pipelines":
    "get":
      operationId: "listPipelines"
      "tags": ["Pipelines"]
      summary: "Lists the pipelines."
      x-access-rule: "PIPELINE_LIST"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/PipelineList"}}}}
        default: {"$ref": "#/components/responses/Error"}
    "post":
      operationId: "createPipeline"
      "tags": ["Pipelines"]
      summary: "Creates a pipeline, and its namespace if that is missing."
      x-access-rule: "PIPELINE_CREATE"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/PipelineDefinition"}}}
      responses:
        "201": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Pipeline"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/warehouse/{warehouse}/pipelines/{name}":
    "get":
      operationId: "getPipeline"
      "tags": ["Pipelines"]
      summary: "Shows a pipeline and its progress."
      x-access-rule: "PIPELINE_SHOW"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
        - {"name": "name", "in": "path", "required": true, "schema": {"type": "string"}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Pipeline"}}}}
        default: {"$ref": "#/components/responses/Error"}
    "put":
      operationId: "replacePipeline"
      "tags": ["Pipelines"]
      summary: "Replaces the definition, keeps the offsets, and starts new tasks."
      x-access-rule: "PIPELINE_REPLACE"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
        - {"name": "name", "in": "path", "required": true, "schema": {"type": "string"}}
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/PipelineDefinition"}}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Pipeline"}}}}
        default: {"$ref": "#/components/responses/Error"}
    delete:
      operationId: "deletePipeline"
      "tags": ["Pipelines"]
      summary: "Removes the pipeline and its offsets. Its tables stay."
      x-access-rule: "PIPELINE_DELETE"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
        - {"name": "name", "in": "path", "required": true, "schema": {"type": "string"}}
      responses:
        "204": {"description": "Success"}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/warehouse/{warehouse}/pipelines/{name}/pause":
    "post":
      operationId: "pausePipeline"
      "tags": ["Pipelines"]
      summary: "Cancels the tasks, which cannot commit from then on."
      x-access-rule: "PIPELINE_PAUSE"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
        - {"name": "name", "in": "path", "required": true, "schema": {"type": "string"}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Pipeline"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/warehouse/{warehouse}/pipelines/{name}/resume":
    "post":
      operationId: "resumePipeline"
      "tags": ["Pipelines"]
      summary: "Continues a paused pipeline, or answers the question of a blocked one."
      x-access-rule: "PIPELINE_RESUME"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
        - {"name": "name", "in": "path", "required": true, "schema": {"type": "string"}}
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/Resumption"}}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Pipeline"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/warehouse/{warehouse}/pipelines/{name}/rewind":
    "post":
      operationId: "rewindPipeline"
      "tags": ["Pipelines"]
      summary: "Undoes commits, together with their offsets."
      x-access-rule: "PIPELINE_REWIND"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
        - {"name": "name", "in": "path", "required": true, "schema": {"type": "string"}}
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/Rewind"}}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Pipeline"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/warehouse/{warehouse}/pipelines/{name}/replay":
    "post":
      operationId: "replayPipeline"
      "tags": ["Pipelines"]
      summary: "Asks the worker to try the rejected messages again."
      x-access-rule: "PIPELINE_REPLAY"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
        - {"name": "name", "in": "path", "required": true, "schema": {"type": "string"}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Pipeline"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/warehouse/{warehouse}/pipelines/{name}/report":
    "post":
      operationId: "reportPipeline"
      "tags": ["Pipelines"]
      summary: "Takes a worker's view of the brokers, and returns its partitions."
      x-access-rule: "PIPELINE_REPORT"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
        - {"name": "name", "in": "path", "required": true, "schema": {"type": "string"}}
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/PipelineReport"}}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/PipelineAssignment"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/cost":
    "get":
      operationId: "getCosts"
      "tags": ["Costs"]
      summary: "Sums the costs, and suggests savings."
      x-access-rule: "COST_REPORT"
      parameters:
        - {"name": "warehouse", "in": "query", "schema": {"type": "string"}}
        - {"name": "table", "in": "query", "schema": {"type": "string"}, "description": "An example is shop.orders."}
        - {"name": "in", "in": "query", "schema": {"type": "string"}, "description": "It names a namespace."}
        - {"name": "by", "in": "query", "schema": {"type": "string"}, "description": "It is table (the default), namespace, warehouse, tenant or property:NAME."}
        - {"name": "days", "in": "query", "schema": {"type": "integer", "format": "int64"}, "description": "The default is 30."}
        - {"name": "until", "in": "query", "schema": {"type": "string"}, "description": "It is the last day, such as 2027-01-31."}
        - {"name": "unused-ms", "in": "query", "schema": {"type": "integer", "format": "int64"}, "description": "A table counts as unused after this time. The default is 30 days."}
        - {"name": "within-ms", "in": "query", "schema": {"type": "integer", "format": "int64"}, "description": "A report that takes longer ends early, and is marked as partial."}
        - {"name": "pageSize", "in": "query", "schema": {"type": "integer", "format": "int64"}, "description": "It limits the groups, points and savings of a report. The default is 50."}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/CostReport"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/cost/focus":
    "get":
      operationId: "exportCosts"
      "tags": ["Costs"]
      summary: "Returns each charge of each day as a row of FOCUS 1.2."
      x-access-rule: "COST_REPORT"
      parameters:
        - {"name": "warehouse", "in": "query", "schema": {"type": "string"}}
        - {"name": "table", "in": "query", "schema": {"type": "string"}, "description": "An example is shop.orders."}
        - {"name": "in", "in": "query", "schema": {"type": "string"}, "description": "It names a namespace."}
        - {"name": "by", "in": "query", "schema": {"type": "string"}, "description": "It is table (the default), namespace, warehouse, tenant or property:NAME."}
        - {"name": "days", "in": "query", "schema": {"type": "integer", "format": "int64"}, "description": "The default is 30."}
        - {"name": "until", "in": "query", "schema": {"type": "string"}, "description": "It is the last day, such as 2027-01-31."}
        - {"name": "unused-ms", "in": "query", "schema": {"type": "integer", "format": "int64"}, "description": "A table counts as unused after this time. The default is 30 days."}
        - {"name": "within-ms", "in": "query", "schema": {"type": "integer", "format": "int64"}, "description": "A report that takes longer ends early, and is marked as partial."}
        - {"name": "pageSize", "in": "query", "schema": {"type": "integer", "format": "int64"}, "description": "It limits the groups, points and savings of a report. The default is 50."}
        - {"name": "tags", "in": "query", "schema": {"type": "string"}, "description": "It names the table properties that become tags, with commas between them."}
        - {"name": "pageToken", "in": "query", "schema": {"type": "string"}, "description": "Pass the next-page-token of the previous page."}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/FocusPage"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/cost/focus/columns":
    "get":
      operationId: "getFocusColumns"
      "tags": ["Costs"]
      summary: "Describes the exported rows as Iceberg fields."
      x-access-rule: "COST_PRICES"
      parameters:
        - {"name": "warehouse", "in": "query", "schema": {"type": "string"}}
        - {"name": "table", "in": "query", "schema": {"type": "string"}, "description": "An example is shop.orders."}
        - {"name": "in", "in": "query", "schema": {"type": "string"}, "description": "It names a namespace."}
        - {"name": "by", "in": "query", "schema": {"type": "string"}, "description": "It is table (the default), namespace, warehouse, tenant or property:NAME."}
        - {"name": "days", "in": "query", "schema": {"type": "integer", "format": "int64"}, "description": "The default is 30."}
        - {"name": "until", "in": "query", "schema": {"type": "string"}, "description": "It is the last day, such as 2027-01-31."}
        - {"name": "unused-ms", "in": "query", "schema": {"type": "integer", "format": "int64"}, "description": "A table counts as unused after this time. The default is 30 days."}
        - {"name": "within-ms", "in": "query", "schema": {"type": "integer", "format": "int64"}, "description": "A report that takes longer ends early, and is marked as partial."}
        - {"name": "pageSize", "in": "query", "schema": {"type": "integer", "format": "int64"}, "description": "It limits the groups, points and savings of a report. The default is 50."}
        - {"name": "tags", "in": "query", "schema": {"type": "string"}, "description": "It names the table properties that become tags, with commas between them."}
        - {"name": "pageToken", "in": "query", "schema": {"type": "string"}, "description": "Pass the next-page-token of the previous page."}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/FocusColumns"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/cost/prices":
    "get":
      operationId: "getPrices"
      "tags": ["Costs"]
      summary: "Shows the price sheet."
      x-access-rule: "COST_PRICES"
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/PriceSheet"}}}}
        default: {"$ref": "#/components/responses/Error"}
    "put":
      operationId: "setPrices"
      "tags": ["Costs"]
      summary: "Replaces the price sheet."
      x-access-rule: "COST_PRICES_SET"
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/PriceSheet"}}}
      responses:
        "204": {"description": "Success"}
        default: {"$ref": "#/components/responses/Error"}
    delete:
      operationId: "resetPrices"
      "tags": ["Costs"]
      summary: "Returns to the built-in prices."
      x-access-rule: "COST_PRICES_SET"
      responses:
        "204": {"description": "Success"}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/jobs":
    "get":
      operationId: "listJobs"
      "tags": ["Jobs"]
      summary: "Lists the jobs."
      x-access-rule: "JOB_LIST"
      parameters:
        - {"name": "pageSize", "in": "query", "schema": {"type": "integer", "format": "int64"}, "description": "The default and the maximum are 1,000."}
        - {"name": "pageToken", "in": "query", "schema": {"type": "string"}, "description": "Pass the next-page-token of the previous page."}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/JobList"}}}}
        default: {"$ref": "#/components/responses/Error"}
    "post":
      operationId: "defineJob"
      "tags": ["Jobs"]
      summary: "Creates a job, or replaces the job of that name."
      x-access-rule: "JOB_DEFINE"
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/JobDefinition"}}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Job"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/jobs/{name}":
    "get":
      operationId: "getJob"
      "tags": ["Jobs"]
      summary: "Shows a job."
      x-access-rule: "JOB_SHOW"
      parameters:
        - {"name": "name", "in": "path", "required": true, "schema": {"type": "string"}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Job"}}}}
        default: {"$ref": "#/components/responses/Error"}
    delete:
      operationId: "dropJob"
      "tags": ["Jobs"]
      summary: "Drops a job."
      x-access-rule: "JOB_DROP"
      parameters:
        - {"name": "name", "in": "path", "required": true, "schema": {"type": "string"}}
      responses:
        "204": {"description": "Success"}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/jobs/{name}/run":
    "post":
      operationId: "runJob"
      "tags": ["Jobs"]
      summary: "Creates a task of the job now."
      x-access-rule: "JOB_RUN"
      parameters:
        - {"name": "name", "in": "path", "required": true, "schema": {"type": "string"}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Task"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/jobs/{name}/pause":
    "post":
      operationId: "pauseJob"
      "tags": ["Jobs"]
      summary: "Stops the job from creating tasks."
      x-access-rule: "JOB_PAUSE"
      parameters:
        - {"name": "name", "in": "path", "required": true, "schema": {"type": "string"}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Job"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/jobs/{name}/resume":
    "post":
      operationId: "resumeJob"
      "tags": ["Jobs"]
      summary: "Lets the job create tasks again."
      x-access-rule: "JOB_RESUME"
      parameters:
        - {"name": "name", "in": "path", "required": true, "schema": {"type": "string"}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Job"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/tasks":
    "get":
      operationId: "listTasks"
      "tags": ["Jobs"]
      summary: "Lists the tasks, the oldest one first."
      x-access-rule: "TASK_LIST"
      parameters:
        - {"name": "job", "in": "query", "schema": {"type": "string"}, "description": "It limits the list to the tasks of this job."}
        - {"name": "pageSize", "in": "query", "schema": {"type": "integer", "format": "int64"}, "description": "The default and the maximum are 1,000."}
        - {"name": "pageToken", "in": "query", "schema": {"type": "string"}, "description": "Pass the next-page-token of the previous page."}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/TaskList"}}}}
        default: {"$ref": "#/components/responses/Error"}
    "post":
      operationId: "submitTask"
      "tags": ["Jobs"]
      summary: "Creates one task, or all tasks of a batch."
      x-access-rule: "TASK_SUBMIT"
      requestBody:
        required: true
        content: {"application/json": {"schema": {"anyOf": [{"$ref": "#/components/schemas/Work"}, {"$ref": "#/components/schemas/TaskBatch"}]}}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"anyOf": [{"$ref": "#/components/schemas/Task"}, {"$ref": "#/components/schemas/TaskList"}]}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/tasks/{id}":
    "get":
      operationId: "getTask"
      "tags": ["Jobs"]
      summary: "Shows a task."
      x-access-rule: "TASK_SHOW"
      parameters:
        - {"name": "id", "in": "path", "required": true, "schema": {"type": "integer", "format": "int64"}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Task"}}}}
        default: {"$ref": "#/components/responses/Error"}
    delete:
      operationId: "forgetTask"
      "tags": ["Jobs"]
      summary: "Removes a task that has ended."
      x-access-rule: "TASK_FORGET"
      parameters:
        - {"name": "id", "in": "path", "required": true, "schema": {"type": "integer", "format": "int64"}}
      responses:
        "204": {"description": "Success"}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/tasks/{id}/logs":
    "get":
      operationId: "getTaskLog"
      "tags": ["Jobs"]
      summary: "Returns the log of a task."
      x-access-rule: "TASK_LOGS"
      parameters:
        - {"name": "id", "in": "path", "required": true, "schema": {"type": "integer", "format": "int64"}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/TaskLog"}}}}
        default: {"$ref": "#/components/responses/Error"}
    "post":
      operationId: "appendTaskLog"
      "tags": ["Workers"]
      summary: "Adds lines to the log of a task."
      x-access-rule: "TASK_LOG"
      parameters:
        - {"name": "id", "in": "path", "required": true, "schema": {"type": "integer", "format": "int64"}}
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/FencedLines"}}}
      responses:
        "204": {"description": "Success"}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/tasks/{id}/cancel":
    "post":
      operationId: "cancelTask"
      "tags": ["Jobs"]
      summary: "Cancels a task."
      x-access-rule: "TASK_CANCEL"
      parameters:
        - {"name": "id", "in": "path", "required": true, "schema": {"type": "integer", "format": "int64"}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Task"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/tasks/{id}/retry":
    "post":
      operationId: "retryTask"
      "tags": ["Jobs"]
      summary: "Starts a parked or cancelled task again."
      x-access-rule: "TASK_RETRY"
      parameters:
        - {"name": "id", "in": "path", "required": true, "schema": {"type": "integer", "format": "int64"}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Task"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/workers":
    "get":
      operationId: "listWorkers"
      "tags": ["Workers"]
      summary: "Lists the workers."
      x-access-rule: "WORKER_LIST"
      parameters:
        - {"name": "pageSize", "in": "query", "schema": {"type": "integer", "format": "int64"}, "description": "The default and the maximum are 1,000."}
        - {"name": "pageToken", "in": "query", "schema": {"type": "string"}, "description": "Pass the next-page-token of the previous page."}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/WorkerList"}}}}
        default: {"$ref": "#/components/responses/Error"}
    "post":
      operationId: "registerWorker"
      "tags": ["Workers"]
      summary: "Registers a worker, and starts its session."
      x-access-rule: "WORKER_REGISTER"
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/WorkerRequest"}}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Worker"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/workers/{name}/heartbeat":
    "post":
      operationId: "sendHeartbeat"
      "tags": ["Workers"]
      summary: "Renews the lease, and lists the tasks that the worker still holds."
      x-access-rule: "WORKER_HEARTBEAT"
      parameters:
        - {"name": "name", "in": "path", "required": true, "schema": {"type": "string"}}
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/Heartbeat"}}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/TaskList"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/workers/{name}/claim":
    "post":
      operationId: "claimTasks"
      "tags": ["Workers"]
      summary: "Gives tasks to the worker."
      x-access-rule: "WORKER_CLAIM"
      parameters:
        - {"name": "name", "in": "path", "required": true, "schema": {"type": "string"}}
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/Claim"}}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/TaskList"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/tasks/{id}/checkpoint":
    "post":
      operationId: "checkpointTask"
      "tags": ["Workers"]
      summary: "Saves a task's progress, or the point where its next attempt continues."
      x-access-rule: "TASK_CHECKPOINT"
      parameters:
        - {"name": "id", "in": "path", "required": true, "schema": {"type": "integer", "format": "int64"}}
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/Checkpoint"}}}
      responses:
        "204": {"description": "Success"}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/tasks/{id}/complete":
    "post":
      operationId: "completeTask"
      "tags": ["Workers"]
      summary: "Ends a task with its result."
      x-access-rule: "TASK_COMPLETE"
      parameters:
        - {"name": "id", "in": "path", "required": true, "schema": {"type": "integer", "format": "int64"}}
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/Completion"}}}
      responses:
        "204": {"description": "Success"}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/tasks/{id}/fail":
    "post":
      operationId: "failTask"
      "tags": ["Workers"]
      summary: "Ends an attempt with an error."
      x-access-rule: "TASK_FAIL"
      parameters:
        - {"name": "id", "in": "path", "required": true, "schema": {"type": "integer", "format": "int64"}}
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/Failure"}}}
      responses:
        "204": {"description": "Success"}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/tasks/{id}/sources":
    "post":
      operationId: "listSources"
      "tags": ["Workers"]
      summary: "Lists what a task of the kind find-unneeded-files must read."
      x-access-rule: "TASK_SOURCES"
      parameters:
        - {"name": "id", "in": "path", "required": true, "schema": {"type": "integer", "format": "int64"}}
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/SourcesRequest"}}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/SourceList"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/tasks/{id}/unneeded":
    "post":
      operationId: "reportUnneeded"
      "tags": ["Workers"]
      summary: "Reports files that the leader may delete."
      x-access-rule: "TASK_UNNEEDED"
      parameters:
        - {"name": "id", "in": "path", "required": true, "schema": {"type": "integer", "format": "int64"}}
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/UnneededFiles"}}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Receipt"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/tasks/{id}/leader":
    "post":
      operationId: "tellLeader"
      "tags": ["Workers"]
      summary: "Carries a private message between `tarn worker` and a leader of the same version."
      x-access-rule: "TASK_MESSAGE"
      parameters:
        - {"name": "id", "in": "path", "required": true, "schema": {"type": "integer", "format": "int64"}}
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/LeaderMessage"}}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/LeaderMessage"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/tasks/{id}/copy":
    "post":
      operationId: "stepCopy"
      "tags": ["Workers"]
      summary: "Checks or commits the work of a task of the kind copy-table or move-table. It is for `tarn worker`."
      x-access-rule: "TASK_COPY"
      parameters:
        - {"name": "id", "in": "path", "required": true, "schema": {"type": "integer", "format": "int64"}}
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/CopyStep"}}}
      responses:
        "204": {"description": "Success"}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/warehouse/{warehouse}/copy-target":
    "post":
      operationId: "findCopyTarget"
      "tags": ["Workers"]
      summary: "Tells `tarn worker` the folder of a copy, and gives it credentials for that folder."
      x-access-rule: "COPY_TARGET"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/CopyTargetRequest"}}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/CopyTarget"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/warehouse/{warehouse}/copy-target/reserve":
    "post":
      operationId: "reserveCopyTarget"
      "tags": ["Workers"]
      summary: "Keeps new tables out of that folder until the copy is complete."
      x-access-rule: "COPY_TARGET"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/CopyTargetRequest"}}}
      responses:
        "204": {"description": "Success"}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/file-work":
    "get":
      operationId: "listFileWork"
      "tags": ["Workers"]
      summary: "Lists the imports, measurements and other work on files for which the leader waits."
      x-access-rule: "FILE_WORK_LIST"
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/FileWorkList"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/pools/{name}":
    "post":
      operationId: "sizePool"
      "tags": ["Workers"]
      summary: "Sets the capacity of a pool."
      x-access-rule: "POOL_SIZE"
      parameters:
        - {"name": "name", "in": "path", "required": true, "schema": {"type": "string"}}
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/PoolSize"}}}
      responses:
        "204": {"description": "Success"}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/tenants/{name}":
    "post":
      operationId: "weighTenant"
      "tags": ["Workers"]
      summary: "Sets a tenant's share of a queue."
      x-access-rule: "TENANT_WEIGH"
      parameters:
        - {"name": "name", "in": "path", "required": true, "schema": {"type": "string"}}
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/TenantWeight"}}}
      responses:
        "204": {"description": "Success"}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/access":
    "get":
      operationId: "getAccessStatus"
      "tags": ["Access"]
      summary: "Says whether access control is on."
      x-access-rule: "ACCESS_STATUS"
      security: []
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/AccessStatus"}}}}
        default: {"$ref": "#/components/responses/Error"}
    "post":
      operationId: "switchAccess"
      "tags": ["Access"]
      summary: "Turns access control on or off."
      x-access-rule: "ACCESS_SWITCH"
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/AccessSwitch"}}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/AccessStatus"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/access/init":
    "post":
      operationId: "initAccess"
      "tags": ["Access"]
      summary: "Creates an administrator. The bearer token comes from the node's data folder."
      x-access-rule: "ACCESS_INIT"
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/FirstAdministrator"}}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Token"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/access/login":
    "get":
      operationId: "listIssuers"
      "tags": ["Access"]
      summary: "Lists the identity providers at which people can log in."
      x-access-rule: "ACCESS_LOGIN"
      security: []
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/IssuerList"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/access/whoami":
    "get":
      operationId: "whoAmI"
      "tags": ["Access"]
      summary: "Says who the caller is."
      x-access-rule: "ACCESS_WHOAMI"
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Caller"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/access/tokens":
    "get":
      operationId: "listTokens"
      "tags": ["Access"]
      summary: "Lists the tokens, without their secrets."
      x-access-rule: "TOKEN_LIST"
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/TokenList"}}}}
        default: {"$ref": "#/components/responses/Error"}
    "post":
      operationId: "createToken"
      "tags": ["Access"]
      summary: "Creates a token for a user."
      x-access-rule: "TOKEN_CREATE"
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/TokenRequest"}}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Token"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/access/tokens/{id}":
    delete:
      operationId: "revokeToken"
      "tags": ["Access"]
      summary: "Revokes the token with this id."
      x-access-rule: "TOKEN_REVOKE"
      parameters:
        - {"name": "id", "in": "path", "required": true, "schema": {"type": "string"}}
      responses:
        "204": {"description": "Success"}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/access/tenants":
    "get":
      operationId: "listTenants"
      "tags": ["Access"]
      summary: "Lists the tenants."
      x-access-rule: "TENANT_LIST"
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/TenantList"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/access/roles":
    "get":
      operationId: "listRoles"
      "tags": ["Access"]
      summary: "Lists the roles and their members."
      x-access-rule: "ROLE_LIST"
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/RoleList"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/access/changes":
    "post":
      operationId: "changeAccess"
      "tags": ["Access"]
      summary: "Makes all the given changes of grants, roles and tenants, or none."
      x-access-rule: "ACCESS_CHANGE"
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/AccessChanges"}}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/ChangeCount"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/access/restrictions":
    "post":
      operationId: "listRestrictions"
      "tags": ["Access"]
      summary: "Lists the restrictions that wait on the free names in a warehouse or a namespace."
      x-access-rule: "RESTRICTION_LIST"
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/RestrictionTarget"}}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/RestrictionList"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/access/restrictions/remove":
    "post":
      operationId: "removeRestrictions"
      "tags": ["Access"]
      summary: "Removes the restrictions that wait on the name of a namespace, a table or a view."
      x-access-rule: "RESTRICTION_REMOVE"
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/RestrictionTarget"}}}
      responses:
        "204": {"description": "Success"}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/access/grants":
    "post":
      operationId: "listGrants"
      "tags": ["Access"]
      summary: "Lists grants and forbids."
      x-access-rule: "ACCESS_LIST"
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/GrantQuery"}}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/GrantList"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/access/explain":
    "post":
      operationId: "explainAccess"
      "tags": ["Access"]
      summary: "Says whether a subject has a privilege, and why."
      x-access-rule: "ACCESS_EXPLAIN"
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/AccessQuestion"}}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/AccessExplanation"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/access/who-can":
    "post":
      operationId: "whoCan"
      "tags": ["Access"]
      summary: "Lists the statements that decide about a privilege on an object."
      x-access-rule: "ACCESS_WHO_CAN"
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/PrivilegeOnObject"}}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/GrantList"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/management/v1/audit":
    "get":
      operationId: "readAudit"
      "tags": ["Access"]
      summary: "Returns records of the audit log."
      x-access-rule: "AUDIT_READ"
      parameters:
        - {"name": "after", "in": "query", "schema": {"type": "integer", "format": "int64"}, "description": "Pass the sequence of the last record that you have."}
        - {"name": "pageSize", "in": "query", "schema": {"type": "integer", "format": "int64"}, "description": "The default and the maximum are 1,000."}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/AuditPage"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/api/management/v1/catalogs":
    "get":
      operationId: "listCatalogs"
      "tags": ["Polaris catalogs"]
      summary: "Lists the warehouses in Apache Polaris's format."
      x-access-rule: "WAREHOUSE_LIST"
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/CatalogList"}}}}
        default: {"$ref": "#/components/responses/Error"}
    "post":
      operationId: "createCatalog"
      "tags": ["Polaris catalogs"]
      summary: "Creates a warehouse with the plain layout."
      x-access-rule: "WAREHOUSE_CREATE"
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/CatalogRequest"}}}
      responses:
        "201": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Catalog"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/api/management/v1/catalogs/{warehouse}":
    "get":
      operationId: "getCatalog"
      "tags": ["Polaris catalogs"]
      summary: "Shows a warehouse in Polaris's format."
      x-access-rule: "WAREHOUSE_SHOW"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Catalog"}}}}
        default: {"$ref": "#/components/responses/Error"}
    delete:
      operationId: "dropCatalog"
      "tags": ["Polaris catalogs"]
      summary: "Drops an empty warehouse."
      x-access-rule: "WAREHOUSE_DROP"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
        - {"name": "force", "in": "query", "schema": {"type": "boolean"}, "description": "True also drops a protected warehouse, and forgets its dropped tables. Their files stay."}
        - {"name": "below-window", "in": "query", "schema": {"type": "boolean"}, "description": "True also gives up the dropped tables and views that the history window keeps."}
      responses:
        "204": {"description": "Success"}
        default: {"$ref": "#/components/responses/Error"}
  "/polaris/v1/{warehouse}/namespaces/{namespace}/policies":
    "get":
      operationId: "listPolicies"
      "tags": ["Policies"]
      summary: "Lists the policies of a namespace."
      x-access-rule: "POLICY_LIST"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
        - {"name": "namespace", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Put the character U+001F between the levels."}
        - {"name": "policyType", "in": "query", "schema": {"type": "string"}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/PolicyNames"}}}}
        default: {"$ref": "#/components/responses/Error"}
    "post":
      operationId: "createPolicy"
      "tags": ["Policies"]
      summary: "Creates a policy."
      x-access-rule: "POLICY_CREATE"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
        - {"name": "namespace", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Put the character U+001F between the levels."}
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/PolicyRequest"}}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/PolicyAnswer"}}}}
        default: {"$ref": "#/components/responses/Error"}
  "/polaris/v1/{warehouse}/namespaces/{namespace}/policies/{name}":
    "get":
      operationId: "getPolicy"
      "tags": ["Policies"]
      summary: "Shows a policy."
      x-access-rule: "POLICY_SHOW"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
        - {"name": "namespace", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Put the character U+001F between the levels."}
        - {"name": "name", "in": "path", "required": true, "schema": {"type": "string"}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/PolicyAnswer"}}}}
        default: {"$ref": "#/components/responses/Error"}
    "put":
      operationId: "updatePolicy"
      "tags": ["Policies"]
      summary: "Changes a policy, if it still has the given version."
      x-access-rule: "POLICY_UPDATE"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
        - {"name": "namespace", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Put the character U+001F between the levels."}
        - {"name": "name", "in": "path", "required": true, "schema": {"type": "string"}}
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/PolicyUpdate"}}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/PolicyAnswer"}}}}
        default: {"$ref": "#/components/responses/Error"}
    delete:
      operationId: "dropPolicy"
      "tags": ["Policies"]
      summary: "Drops a policy."
      x-access-rule: "POLICY_DROP"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
        - {"name": "namespace", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Put the character U+001F between the levels."}
        - {"name": "name", "in": "path", "required": true, "schema": {"type": "string"}}
        - {"name": "detach-all", "in": "query", "schema": {"type": "boolean"}, "description": "True also drops a policy that is attached."}
      responses:
        "204": {"description": "Success"}
        default: {"$ref": "#/components/responses/Error"}
  "/polaris/v1/{warehouse}/namespaces/{namespace}/policies/{name}/mappings":
    "put":
      operationId: "attachPolicy"
      "tags": ["Policies"]
      summary: "Attaches a policy to a target."
      x-access-rule: "POLICY_ATTACH"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
        - {"name": "namespace", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Put the character U+001F between the levels."}
        - {"name": "name", "in": "path", "required": true, "schema": {"type": "string"}}
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/PolicyMapping"}}}
      responses:
        "204": {"description": "Success"}
        default: {"$ref": "#/components/responses/Error"}
    "post":
      operationId: "detachPolicy"
      "tags": ["Policies"]
      summary: "Detaches a policy from a target."
      x-access-rule: "POLICY_DETACH"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
        - {"name": "namespace", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Put the character U+001F between the levels."}
        - {"name": "name", "in": "path", "required": true, "schema": {"type": "string"}}
      requestBody:
        required: true
        content: {"application/json": {"schema": {"$ref": "#/components/schemas/PolicyMapping"}}}
      responses:
        "204": {"description": "Success"}
        default: {"$ref": "#/components/responses/Error"}
  "/polaris/v1/{warehouse}/applicable-policies":
    "get":
      operationId: "listApplicablePolicies"
      "tags": ["Policies"]
      summary: "Lists the policies that apply to a target."
      x-access-rule: "POLICY_APPLICABLE"
      parameters:
        - {"name": "warehouse", "in": "path", "required": true, "schema": {"type": "string"}, "description": "Give the warehouse's name."}
        - {"name": "namespace", "in": "query", "schema": {"type": "string"}}
        - {"name": "target-name", "in": "query", "schema": {"type": "string"}, "description": "It names a table in the namespace."}
        - {"name": "policyType", "in": "query", "schema": {"type": "string"}}
      responses:
        "200": {"description": "Success", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/ApplicablePolicyList"}}}}
        default: {"$ref": "#/components/responses/Error"}
components:
  securitySchemes:
    bearer:
      "type": "http"
      scheme: "bearer"
  responses:
    "Error":
      description: "Failure"
      content:
        "application/json": {"schema": {"$ref": "#/components/schemas/ErrorAnswer"}}
  schemas:
    AccessChange:
      "type": "object"
      description: "One change; docs/reference/access-api.md says which fields each action needs."
      additionalProperties: true
      required: ["action"]
      properties:
        action: {"type": "string", "x-extensible-enum": ["grant", "forbid", "revoke", "unforbid", "revoke-all", "create-role", "drop-role", "add-member", "remove-member", "set-managed", "create-tenant", "drop-tenant", "set-tenant"], "description": "Known values are grant, forbid, revoke, unforbid, revoke-all, create-role, drop-role, add-member, remove-member, set-managed, create-tenant, drop-tenant, set-tenant."}
        subject: {"type": "string"}
        "role": {"type": "string"}
        tenant: {"type": "string"}
        privileges: {"type": "array", "items": {"type": "string"}}
        "on": {"$ref": "#/components/schemas/AccessObject"}
        grant-option: {"type": "boolean"}
        managed: {"type": "boolean"}
        condition: {"$ref": "#/components/schemas/GrantCondition"}
    AccessChanges:
      "type": "object"
      description: "Changes that are made in one log entry."
      additionalProperties: true
      required: ["changes"]
      properties:
        changes: {"type": "array", "items": {"$ref": "#/components/schemas/AccessChange"}, "description": "Give at most 10,000 changes, and at most 100 of drop-role and revoke-all."}
        dry-run: {"type": "boolean"}
        as-written: {"type": "boolean", "description": "True accepts subjects that look like mistakes; see docs/reference/privileges.md."}
    AccessExplanation:
      "type": "object"
      description: "A decision, with the statements that led to it."
      additionalProperties: true
      required: ["allowed", "reason", "grants"]
      properties:
        allowed: {"type": "boolean"}
        reason: {"type": "string"}
        grants: {"type": "array", "items": {"$ref": "#/components/schemas/Statement"}}
    AccessObject:
      "type": "object"
      description: "Something on which privileges are granted."
      additionalProperties: true
      required: ["type"]
      properties:
        "type": {"type": "string", "x-extensible-enum": ["server", "tenant", "warehouse", "namespace", "table", "view", "keys", "key", "range"], "description": "Known values are server, tenant, warehouse, namespace, table, view, keys, key, range."}
        warehouse: {"type": "string"}
        "name": {"type": "string"}
        prefix: {"type": "string"}
        namespace: {"type": "array", "items": {"type": "string"}}
    AccessQuestion:
      "type": "object"
      description: "A question about the caller, or about another subject."
      additionalProperties: true
      required: ["privilege", "on"]
      properties:
        privilege: {"type": "string"}
        "on": {"$ref": "#/components/schemas/AccessObject"}
        subject: {"type": "string"}
        address: {"type": "string"}
        groups: {"type": "array", "items": {"type": "string"}}
    AccessStatus:
      "type": "object"
      description: "The state of access control."
      additionalProperties: true
      required: ["enabled", "initialized"]
      properties:
        enabled: {"type": "boolean"}
        initialized: {"type": "boolean", "description": "It is true once an administrator exists."}
    AccessSwitch:
      "type": "object"
      description: "Whether access control is on."
      additionalProperties: true
      required: ["enabled"]
      properties:
        enabled: {"type": "boolean"}
    AdminAddress:
      "type": "object"
      description: "The admin port, as it is configured."
      additionalProperties: true
      required: ["host", "port"]
      properties:
        "host": {"type": "string"}
        "port": {"type": "integer", "format": "int64"}
    Advice:
      "type": "object"
      description: "Whether one kind of maintenance is due, and what it is worth."
      additionalProperties: true
      required: ["kind", "why", "due", "fewer-files", "work-bytes"]
      properties:
        "kind": {"type": "string"}
        "why": {"type": "string"}
        "due": {"type": "boolean"}
        policy: {"type": "string"}
        fewer-files: {"type": "integer", "format": "int64"}
        work-bytes: {"type": "integer", "format": "int64"}
        "saves": {"$ref": "#/components/schemas/AdviceSaving"}
        "costs": {"$ref": "#/components/schemas/AdviceCost"}
        reads-in-30-days: {"type": "integer", "format": "int64"}
        paid-after-scans: {"type": "integer", "format": "int64"}
    AdviceCost:
      "type": "object"
      description: "What a compaction costs. Money is in the given currency."
      additionalProperties: true
      required: ["bytes", "cpu-seconds"]
      properties:
        "bytes": {"type": "integer", "format": "int64"}
        cpu-seconds: {"type": "integer", "format": "int64"}
        dollars: {"type": "number", "format": "double"}
        old-files: {"type": "number", "format": "double"}
        old-files-days: {"type": "number", "format": "double"}
        old-files-a-month: {"type": "number", "format": "double"}
        currency: {"type": "string"}
    AdviceList:
      "type": "object"
      description: "The advice for each kind of maintenance."
      additionalProperties: true
      required: ["enabled", "advice"]
      properties:
        enabled: {"type": "boolean", "description": "It is false if automatic maintenance is off for the table."}
        advice: {"type": "array", "items": {"$ref": "#/components/schemas/Advice"}}
        verification: {"$ref": "#/components/schemas/Verification"}
        layout: {"$ref": "#/components/schemas/Layout"}
    AdviceSaving:
      "type": "object"
      description: "What a compaction saves. Money is given only for a cloud's own store."
      additionalProperties: true
      required: ["requests-per-scan"]
      properties:
        requests-per-scan: {"type": "integer", "format": "int64"}
        dollars-per-scan: {"type": "number", "format": "double"}
    ApplicablePolicy:
      "type": "object"
      description: "A policy, and where it comes from."
      additionalProperties: true
      required: ["name", "policy-type", "inheritable", "version", "inherited", "namespace"]
      properties:
        "name": {"type": "string"}
        policy-type: {"type": "string"}
        inheritable: {"type": "boolean"}
        version: {"type": "integer", "format": "int64"}
        description: {"type": "string"}
        content: {"type": "string", "description": "It is a JSON document in a string."}
        inherited: {"type": "boolean"}
        namespace: {"type": "array", "items": {"type": "string"}}
        "owner": {"type": "string"}
    ApplicablePolicyList:
      "type": "object"
      description: "The policies that apply to a target."
      additionalProperties: true
      required: ["applicable-policies"]
      properties:
        applicable-policies: {"type": "array", "items": {"$ref": "#/components/schemas/ApplicablePolicy"}}
    AssignedPartition:
      "type": "object"
      description: "A partition of the reporting task."
      additionalProperties: true
      required: ["topic", "partition"]
      properties:
        "topic": {"type": "string"}
        partition: {"type": "integer", "format": "int64"}
        "next": {"type": "integer", "format": "int64"}
        position: {"type": "string", "description": "Pulsar's positions are LEDGER:ENTRY."}
        "mark": {"type": "string"}
        timestamp-ms: {"type": "integer", "format": "int64"}
        caught-up-ms: {"type": "integer", "format": "int64"}
        rejects-before: {"type": "integer", "format": "int64"}
        is-new: {"type": "boolean", "description": "The partition of Pulsar starts again, so the worker checks it as a new one."}
    AuditPage:
      "type": "object"
      description: "A part of the audit log."
      additionalProperties: true
      required: ["first", "last", "records"]
      properties:
        "first": {"type": "integer", "format": "int64", "description": "The log keeps the records between these two sequence numbers."}
        "last": {"type": "integer", "format": "int64", "description": "The log keeps the records between these two sequence numbers."}
        records: {"type": "array", "items": {"$ref": "#/components/schemas/AuditRecord"}}
    AuditRecord:
      "type": "object"
      description: "A change or a refusal; docs/reference/audit-records.md explains the fields."
      additionalProperties: true
      required: ["sequence", "index", "time", "operation", "previous", "hash", "outcome"]
      properties:
        sequence: {"type": "integer", "format": "int64"}
        "index": {"type": "integer", "format": "int64"}
        "time": {"type": "string"}
        operation: {"type": "string"}
        previous: {"type": "string"}
        "hash": {"type": "string"}
        outcome: {"type": "string", "x-extensible-enum": ["ok", "denied"], "description": "Known values are ok, denied."}
        "user": {"type": "string"}
        "proof": {"type": "string"}
        "token": {"type": "string"}
        address: {"type": "string"}
        request: {"type": "string"}
        effect: {"type": "string"}
        "owner": {"type": "string"}
        detail: {"type": "string"}
        reason: {"type": "string"}
        objects: {"type": "array", "items": {"$ref": "#/components/schemas/AccessObject"}}
        changes: {}
    Borrower:
      "type": "object"
      description: "A table that references files of another table."
      additionalProperties: true
      required: ["id", "revoked", "format"]
      properties:
        "id": {"type": "string"}
        revoked: {"type": "boolean", "description": "True allows deletions that can damage the borrower."}
        format: {"type": "string", "x-extensible-enum": ["iceberg", "hive"], "description": "Known values are iceberg, hive."}
        "table": {"type": "string", "description": "Only an owner of the borrower's warehouse sees the name."}
    BorrowerList:
      "type": "object"
      description: "The borrowers of a table."
      additionalProperties: true
      required: ["borrowers"]
      properties:
        borrowers: {"type": "array", "items": {"$ref": "#/components/schemas/Borrower"}}
    Caller:
      "type": "object"
      description: "The identity of a request."
      additionalProperties: true
      required: ["user", "proof", "subjects"]
      properties:
        "user": {"type": "string", "nullable": true, "description": "It is null for a client without credentials while access control is off."}
        "proof": {"type": "string", "description": "It is token, oidc, certificate, worker or none."}
        subjects: {"type": "array", "items": {"type": "string"}}
        expires: {"type": "string"}
        unknown-groups: {"type": "string", "description": "It says why the user's groups are unknown."}
    Catalog:
      "type": "object"
      description: "A warehouse in Polaris's format."
      additionalProperties: true
      required: ["name", "properties"]
      properties:
        "name": {"type": "string"}
        "type": {"type": "string", "description": "It must be INTERNAL."}
        properties: {"type": "object", "additionalProperties": {"type": "string"}, "description": "tarn needs default-base-location, and ignores other keys."}
        storageConfigInfo: {"$ref": "#/components/schemas/CatalogStorage"}
    CatalogList:
      "type": "object"
      description: "The warehouses that the caller sees."
      additionalProperties: true
      required: ["catalogs"]
      properties:
        catalogs: {"type": "array", "items": {"$ref": "#/components/schemas/Catalog"}}
    CatalogRequest:
      "type": "object"
      description: "A warehouse to create."
      additionalProperties: true
      required: ["catalog"]
      properties:
        catalog: {"$ref": "#/components/schemas/Catalog"}
    CatalogStorage:
      "type": "object"
      description: "A storage profile in Polaris's format."
      additionalProperties: true
      properties:
        storageType: {"type": "string", "description": "It follows from the location, so a request's value is ignored."}
        allowedLocations: {"type": "array", "items": {"type": "string"}, "description": "Tables are always below the base location, so a request's value is ignored."}
        region: {"type": "string"}
        endpoint: {"type": "string"}
        roleArn: {"type": "string"}
        externalId: {"type": "string"}
        stsEndpoint: {"type": "string"}
        pathStyleAccess: {"type": "boolean"}
    ChangeCount:
      "type": "object"
      description: "How many changes had an effect."
      additionalProperties: true
      required: ["changed"]
      properties:
        changed: {"type": "integer", "format": "int64"}
    Checkpoint:
      "type": "object"
      description: "How far a task has come."
      additionalProperties: true
      required: ["fence"]
      properties:
        "fence": {"type": "integer", "format": "int64"}
        checkpoint: {}
        progress: {}
    "Claim":
      "type": "object"
      description: "A worker's request for tasks."
      additionalProperties: true
      required: ["session"]
      properties:
        session: {"type": "integer", "format": "int64"}
        "max": {"type": "integer", "format": "int64", "description": "The default is 1."}
        wait-ms: {"type": "integer", "format": "int64", "description": "The request waits this long for a task, but at most 10 seconds."}
        "done": {"type": "array", "items": {"$ref": "#/components/schemas/DoneTask"}, "description": "These tasks are completed first."}
    ClassPrices:
      "type": "object"
      description: "The prices of one storage class."
      additionalProperties: true
      required: ["gib-month", "read-gib", "move-1000", "least-bytes", "least-days"]
      properties:
        gib-month: {"type": "number", "format": "double"}
        read-gib: {"type": "number", "format": "double"}
        move-1000: {"type": "number", "format": "double"}
        least-bytes: {"type": "number", "format": "double"}
        least-days: {"type": "number", "format": "double"}
    Committer:
      "type": "object"
      description: "The users of one snapshot. They are known only for commits with access control."
      additionalProperties: true
      required: ["snapshot-id"]
      properties:
        snapshot-id: {"type": "integer", "format": "int64"}
        "user": {"type": "string", "description": "This user has added the snapshot."}
        restored-by: {"type": "string", "description": "This user has last set main to the snapshot in a later commit, such as a rollback."}
        client: {"type": "string", "description": "It is the first word of the User-Agent header of the commit that has added the snapshot."}
    CommitterList:
      "type": "object"
      description: "The users of snapshots."
      additionalProperties: true
      required: ["committers"]
      properties:
        committers: {"type": "array", "items": {"$ref": "#/components/schemas/Committer"}, "description": "It has the order of the request."}
    CommitterRequest:
      "type": "object"
      description: "The snapshots whose users are wanted."
      additionalProperties: true
      required: ["snapshot-ids"]
      properties:
        snapshot-ids: {"type": "array", "items": {"type": "integer", "format": "int64"}, "description": "It has at most 1,000 ids."}
    Completion:
      "type": "object"
      description: "The successful end of a task."
      additionalProperties: true
      required: ["fence"]
      properties:
        "fence": {"type": "integer", "format": "int64"}
        "log": {"$ref": "#/components/schemas/LastLines"}
        "usage": {"type": "string", "description": "tarn's own worker reports its CPU time and requests here."}
        result: {}
    Condition:
      "type": "object"
      description: "Something that the cluster cannot do at present."
      additionalProperties: true
      required: ["fault", "node", "subject", "summary", "severity", "advice", "evidence", "page"]
      properties:
        "fault": {"type": "string", "description": "It names the kind of condition."}
        "node": {"type": "string"}
        subject: {"type": "string"}
        summary: {"type": "string"}
        severity: {"type": "string"}
        advice: {"type": "string"}
        evidence: {"type": "array", "items": {"type": "string"}}
        "since": {"type": "string", "nullable": true, "description": "Times are RFC 3339 in UTC."}
        "until": {"type": "string", "nullable": true, "description": "Times are RFC 3339 in UTC."}
        symptom-of: {"type": "integer", "format": "int64", "description": "It is the index of the condition that causes this one."}
        "page": {"type": "string", "description": "It names the page of the manual that explains the condition."}
    ConditionList:
      "type": "object"
      description: "The conditions that concern the caller."
      additionalProperties: true
      required: ["conditions", "complete"]
      properties:
        conditions: {"type": "array", "items": {"$ref": "#/components/schemas/Condition"}}
        complete: {"type": "boolean", "description": "It is false if the caller may not see all conditions."}
    CopyStep:
      "type": "object"
      description: "A step of a copy or a move."
      additionalProperties: true
      required: ["fence", "step"]
      properties:
        "fence": {"type": "integer", "format": "int64"}
        "step": {"type": "string", "x-extensible-enum": ["check", "hold", "release", "commit"], "description": "Known values are check, hold, release, commit."}
        commit: {"description": "It is the metadata of the copy, in a form that is private to tarn."}
        result: {"description": "The task ends with this result."}
    CopyTarget:
      "type": "object"
      description: "The place of a copy."
      additionalProperties: true
      required: ["exists", "root", "location", "table-uuid", "deletions", "keys"]
      properties:
        exists: {"type": "boolean"}
        "root": {"type": "string"}
        location: {"type": "string"}
        table-uuid: {"type": "string"}
        deletions: {"type": "integer", "format": "int64", "description": "It changes whenever tarn deletes files of the copy."}
        "keys": {"type": "string", "description": "These are the credentials, in a form that is private to tarn."}
    CopyTargetRequest:
      "type": "object"
      description: "The name of a copy, which need not exist."
      additionalProperties: true
      required: ["namespace", "table", "source-uuid"]
      properties:
        namespace: {"type": "array", "items": {"type": "string"}}
        "table": {"type": "string"}
        source-uuid: {"type": "string"}
        location: {"type": "string", "description": "Without it, the server chooses the folder."}
        source: {"description": "It has the warehouse, namespace and table of the source."}
    CostDay:
      "type": "object"
      description: "The costs of one day."
      additionalProperties: true
      required: ["day", "time-ms", "bytes", "cost", "storage"]
      properties:
        "day": {"type": "string"}
        time-ms: {"type": "integer", "format": "int64"}
        "bytes": {"type": "integer", "format": "int64"}
        "cost": {"type": "number", "format": "double"}
        storage: {"type": "number", "format": "double"}
    CostGroup:
      "type": "object"
      description: "The costs of a table, or of another group."
      additionalProperties: true
      required: ["name", "bytes", "holders", "classes", "cost", "storage", "work", "reads", "nodes", "storage-a-month", "saved-a-month", "basis", "tables", "tables-not-measured", "cpu-ms", "gpu-ms", "store-reads", "store-writes", "loads", "scans", "scanned-bytes", "deleted-bytes", "moved-bytes", "reads-a-month"]
      properties:
        "name": {"type": "string"}
        warehouse: {"type": "string"}
        "type": {"type": "string"}
        "bytes": {"type": "integer", "format": "int64", "description": "It is the size on the last day."}
        holders: {"type": "object", "additionalProperties": {"type": "integer", "format": "int64"}, "description": "It divides the bytes into live, branches-and-tags, history, metadata, dropped and orphans."}
        classes: {"type": "object", "additionalProperties": {"type": "integer", "format": "int64"}, "description": "It divides the bytes by storage class."}
        "cost": {"type": "number", "format": "double", "description": "It is an amount of money."}
        storage: {"type": "number", "format": "double", "description": "It is an amount of money."}
        "work": {"type": "number", "format": "double", "description": "It is an amount of money."}
        "reads": {"type": "number", "format": "double", "description": "It is an amount of money."}
        "nodes": {"type": "number", "format": "double", "description": "It is an amount of money."}
        storage-a-month: {"type": "number", "format": "double", "description": "It is an amount of money."}
        saved-a-month: {"type": "number", "format": "double", "description": "It is an amount of money."}
        "basis": {"type": "object", "additionalProperties": {"type": "string"}, "description": "It marks each part of the cost as measured, estimate or lower-bound."}
        tables: {"type": "integer", "format": "int64"}
        tables-not-measured: {"type": "integer", "format": "int64"}
        cpu-ms: {"type": "integer", "format": "int64"}
        gpu-ms: {"type": "integer", "format": "int64"}
        store-reads: {"type": "integer", "format": "int64"}
        store-writes: {"type": "integer", "format": "int64"}
        "loads": {"type": "integer", "format": "int64"}
        "scans": {"type": "integer", "format": "int64"}
        scanned-bytes: {"type": "integer", "format": "int64"}
        deleted-bytes: {"type": "integer", "format": "int64"}
        moved-bytes: {"type": "integer", "format": "int64"}
        reads-a-month: {"type": "number", "format": "double", "description": "It says how often the live bytes are scanned in a month."}
    CostPoint:
      "type": "object"
      description: "The files that a point keeps longer than any other point. They are part of the history and dropped bytes of their tables."
      additionalProperties: true
      required: ["warehouse", "name", "expires-ms", "bytes", "tables", "dropped-tables", "storage-a-month"]
      properties:
        warehouse: {"type": "string"}
        "name": {"type": "string"}
        expires-ms: {"type": "integer", "format": "int64"}
        "bytes": {"type": "integer", "format": "int64"}
        tables: {"type": "integer", "format": "int64", "description": "It counts the tables that have such files, including the dropped ones."}
        dropped-tables: {"type": "integer", "format": "int64"}
        storage-a-month: {"type": "number", "format": "double"}
    CostReport:
      "type": "object"
      description: "The same report as `tarn cost report -o json` prints."
      additionalProperties: true
      required: ["currency", "prices-of", "from", "until", "total", "groups", "days", "points", "points-count", "savings", "savings-count", "savings-a-month"]
      properties:
        currency: {"type": "string"}
        prices-of: {"type": "string"}
        "from": {"type": "string"}
        "until": {"type": "string"}
        "total": {"$ref": "#/components/schemas/CostSums"}
        groups: {"type": "array", "items": {"$ref": "#/components/schemas/CostGroup"}}
        others: {"$ref": "#/components/schemas/CostRest"}
        "days": {"type": "array", "items": {"$ref": "#/components/schemas/CostDay"}}
        points: {"type": "array", "items": {"$ref": "#/components/schemas/CostPoint"}, "description": "The largest come first. A report that ends before today has none."}
        points-count: {"type": "integer", "format": "int64", "description": "It also counts the points beyond pageSize."}
        savings: {"type": "array", "items": {"$ref": "#/components/schemas/Saving"}}
        savings-count: {"type": "integer", "format": "int64"}
        savings-a-month: {"type": "number", "format": "double"}
        partial: {"type": "boolean", "description": "The time of within-ms was over, so the sums lack some tables."}
        purge-frees-bytes: {"type": "integer", "format": "int64", "description": "Only a report on one table has it."}
        purge-saves-a-month: {"type": "number", "format": "double", "description": "Only a report on one table has it."}
    CostRest:
      "type": "object"
      description: "The costs of the groups beyond pageSize."
      additionalProperties: true
      required: ["groups", "bytes", "holders", "classes", "cost", "storage", "work", "reads", "nodes", "storage-a-month", "saved-a-month", "basis", "tables", "tables-not-measured", "cpu-ms", "gpu-ms", "store-reads", "store-writes", "loads", "scans", "scanned-bytes", "deleted-bytes", "moved-bytes", "reads-a-month"]
      properties:
        groups: {"type": "integer", "format": "int64"}
        "bytes": {"type": "integer", "format": "int64", "description": "It is the size on the last day."}
        holders: {"type": "object", "additionalProperties": {"type": "integer", "format": "int64"}, "description": "It divides the bytes into live, branches-and-tags, history, metadata, dropped and orphans."}
        classes: {"type": "object", "additionalProperties": {"type": "integer", "format": "int64"}, "description": "It divides the bytes by storage class."}
        "cost": {"type": "number", "format": "double", "description": "It is an amount of money."}
        storage: {"type": "number", "format": "double", "description": "It is an amount of money."}
        "work": {"type": "number", "format": "double", "description": "It is an amount of money."}
        "reads": {"type": "number", "format": "double", "description": "It is an amount of money."}
        "nodes": {"type": "number", "format": "double", "description": "It is an amount of money."}
        storage-a-month: {"type": "number", "format": "double", "description": "It is an amount of money."}
        saved-a-month: {"type": "number", "format": "double", "description": "It is an amount of money."}
        "basis": {"type": "object", "additionalProperties": {"type": "string"}, "description": "It marks each part of the cost as measured, estimate or lower-bound."}
        tables: {"type": "integer", "format": "int64"}
        tables-not-measured: {"type": "integer", "format": "int64"}
        cpu-ms: {"type": "integer", "format": "int64"}
        gpu-ms: {"type": "integer", "format": "int64"}
        store-reads: {"type": "integer", "format": "int64"}
        store-writes: {"type": "integer", "format": "int64"}
        "loads": {"type": "integer", "format": "int64"}
        "scans": {"type": "integer", "format": "int64"}
        scanned-bytes: {"type": "integer", "format": "int64"}
        deleted-bytes: {"type": "integer", "format": "int64"}
        moved-bytes: {"type": "integer", "format": "int64"}
        reads-a-month: {"type": "number", "format": "double", "description": "It says how often the live bytes are scanned in a month."}
    CostSums:
      "type": "object"
      description: "Use and money over the days of a report."
      additionalProperties: true
      required: ["bytes", "holders", "classes", "cost", "storage", "work", "reads", "nodes", "storage-a-month", "saved-a-month", "basis", "tables", "tables-not-measured", "cpu-ms", "gpu-ms", "store-reads", "store-writes", "loads", "scans", "scanned-bytes", "deleted-bytes", "moved-bytes", "reads-a-month"]
      properties:
        "bytes": {"type": "integer", "format": "int64", "description": "It is the size on the last day."}
        holders: {"type": "object", "additionalProperties": {"type": "integer", "format": "int64"}, "description": "It divides the bytes into live, branches-and-tags, history, metadata, dropped and orphans."}
        classes: {"type": "object", "additionalProperties": {"type": "integer", "format": "int64"}, "description": "It divides the bytes by storage class."}
        "cost": {"type": "number", "format": "double", "description": "It is an amount of money."}
        storage: {"type": "number", "format": "double", "description": "It is an amount of money."}
        "work": {"type": "number", "format": "double", "description": "It is an amount of money."}
        "reads": {"type": "number", "format": "double", "description": "It is an amount of money."}
        "nodes": {"type": "number", "format": "double", "description": "It is an amount of money."}
        storage-a-month: {"type": "number", "format": "double", "description": "It is an amount of money."}
        saved-a-month: {"type": "number", "format": "double", "description": "It is an amount of money."}
        "basis": {"type": "object", "additionalProperties": {"type": "string"}, "description": "It marks each part of the cost as measured, estimate or lower-bound."}
        tables: {"type": "integer", "format": "int64"}
        tables-not-measured: {"type": "integer", "format": "int64"}
        cpu-ms: {"type": "integer", "format": "int64"}
        gpu-ms: {"type": "integer", "format": "int64"}
        store-reads: {"type": "integer", "format": "int64"}
        store-writes: {"type": "integer", "format": "int64"}
        "loads": {"type": "integer", "format": "int64"}
        "scans": {"type": "integer", "format": "int64"}
        scanned-bytes: {"type": "integer", "format": "int64"}
        deleted-bytes: {"type": "integer", "format": "int64"}
        moved-bytes: {"type": "integer", "format": "int64"}
        reads-a-month: {"type": "number", "format": "double", "description": "It says how often the live bytes are scanned in a month."}
    DeleteProfile:
      "type": "object"
      description: "Whether dropped tables and views can be restored."
      additionalProperties: true
      required: ["type"]
      properties:
        "type": {"type": "string", "x-extensible-enum": ["soft", "hard"], "description": "Known values are soft, hard."}
        expiration-seconds: {"type": "integer", "format": "int64", "description": "A soft profile needs it. A drop can be undone for this long."}
    Deletion:
      "type": "object"
      description: "A decision to delete files."
      additionalProperties: true
      required: ["reason"]
      properties:
        reason: {"type": "string", "x-extensible-enum": ["purge", "expiry", "orphan", "old-metadata", "delta-log", "hive-drop", "hive-rename"], "description": "Known values are purge, expiry, orphan, old-metadata, delta-log, hive-drop, hive-rename."}
        "table": {"type": "string"}
        "by": {"type": "string"}
        "task": {"type": "integer", "format": "int64"}
        decided-ms: {"type": "integer", "format": "int64"}
        due-ms: {"type": "integer", "format": "int64"}
        deleted-ms: {"type": "integer", "format": "int64"}
        kept-for: {"type": "integer", "format": "int64", "description": "The file has moved to the folder _tarn/kept/NUMBER of this dropped Hive object."}
    DeltaLog:
      "type": "object"
      description: "How far a Delta log reaches."
      additionalProperties: true
      required: ["table-uuid", "version", "snapshot-id", "written-version"]
      properties:
        table-uuid: {"type": "string"}
        version: {"type": "integer", "format": "int64"}
        snapshot-id: {"type": "integer", "format": "int64"}
        written-version: {"type": "integer", "format": "int64", "description": "All commits up to this version are in the store."}
    "Diff":
      "type": "object"
      description: "The changes of the objects that the caller sees, ordered by name."
      additionalProperties: true
      required: ["from-ms", "to-ms", "changes"]
      properties:
        from-ms: {"type": "integer", "format": "int64"}
        "to-ms": {"type": "integer", "format": "int64"}
        changes: {"type": "array", "items": {"$ref": "#/components/schemas/DiffChange"}}
    DiffChange:
      "type": "object"
      description: "An object that differs, with its later name."
      additionalProperties: true
      required: ["type", "namespace", "change", "parts", "commits", "by"]
      properties:
        "type": {"type": "string", "x-extensible-enum": ["table", "view", "namespace"], "description": "Known values are table, view, namespace."}
        namespace: {"type": "array", "items": {"type": "string"}}
        "name": {"type": "string", "description": "A namespace has none."}
        change: {"type": "string", "x-extensible-enum": ["created", "dropped", "renamed", "changed"], "description": "Known values are created, dropped, renamed, changed."}
        renamed-from: {"allOf": [{"$ref": "#/components/schemas/Identifier"}], "description": "It is absent if the caller does not see the earlier namespace."}
        "parts": {"type": "array", "items": {"type": "string"}, "description": "They are snapshot, refs, schema, partitioning, sort-order, properties, location, format-version and definition."}
        commits: {"type": "integer", "format": "int64"}
        "by": {"type": "array", "items": {"type": "string"}, "description": "It lists the first users that have changed the object. Without access control, it lists their programs."}
        from-snapshot-id: {"type": "string", "description": "It is the snapshot of the branch main."}
        to-snapshot-id: {"type": "string", "description": "It is the snapshot of the branch main."}
        from-records: {"type": "integer", "format": "int64", "description": "They count the live rows of that snapshot."}
        to-records: {"type": "integer", "format": "int64", "description": "They count the live rows of that snapshot."}
        from-records-at-most: {"type": "boolean", "description": "It is true if that number is an upper limit, because deletes may remove more rows."}
        to-records-at-most: {"type": "boolean", "description": "It is true if that number is an upper limit, because deletes may remove more rows."}
    DiffRequest:
      "type": "object"
      description: "Two moments. Each is the name of a point, a time in RFC 3339 with a zone, or milliseconds since 1970."
      additionalProperties: true
      required: ["from"]
      properties:
        "from": {"type": "string"}
        "to": {"type": "string", "description": "It must not be before from. The default is now."}
        namespace: {"type": "array", "items": {"type": "string"}}
        "table": {"type": "string", "description": "It names a table or a view, and needs a namespace."}
    DoneTask:
      "type": "object"
      description: "A task that a worker has done."
      additionalProperties: true
      required: ["id", "fence"]
      properties:
        "id": {"type": "integer", "format": "int64"}
        "fence": {"type": "integer", "format": "int64"}
        result: {}
    Dropped:
      "type": "object"
      description: "A dropped table or view."
      additionalProperties: true
      required: ["id", "warehouse-id", "type", "namespace", "name", "deleted-at", "expiration-date", "purge", "expired-snapshots"]
      properties:
        "id": {"type": "string"}
        warehouse-id: {"type": "string"}
        "type": {"type": "string"}
        namespace: {"type": "array", "items": {"type": "string"}, "description": "Each item is one level."}
        "name": {"type": "string"}
        deleted-at: {"type": "string", "description": "Times are RFC 3339 in UTC."}
        expiration-date: {"type": "string", "description": "Times are RFC 3339 in UTC."}
        "purge": {"type": "boolean", "description": "It is true if the files will be deleted."}
        expired-snapshots: {"type": "boolean", "description": "It is true if the entry stands for expired snapshots, and not for the table."}
        kept-by-points: {"type": "array", "items": {"type": "string"}, "description": "These points keep the object, also after its expiration-date. That date then moves to the year 9999."}
        "hive": {"$ref": "#/components/schemas/DroppedHive"}
    DroppedHive:
      "type": "object"
      description: "What a Hive table has lost."
      additionalProperties: true
      required: ["lost"]
      properties:
        "lost": {"type": "string", "x-extensible-enum": ["table", "partitions", "rows"], "description": "A truncation loses rows. Known values are table, partitions, rows."}
        partitions: {"type": "integer", "format": "int64", "description": "It counts the partitions that were dropped or truncated."}
        first-partition: {"type": "string"}
        kept-in: {"type": "string", "description": "The files have moved to this folder. Without it they have stayed where they were."}
        kept-files: {"type": "integer", "format": "int64"}
    DroppedList:
      "type": "object"
      description: "A page of dropped objects."
      additionalProperties: true
      required: ["tabulars", "next-page-token"]
      properties:
        tabulars: {"type": "array", "items": {"$ref": "#/components/schemas/Dropped"}}
        next-page-token: {"type": "string", "nullable": true, "description": "It is null on the last page."}
    DroppedTarget:
      "type": "object"
      description: "A dropped object. Give both namespace and name to restore it under a new name."
      additionalProperties: true
      required: ["id"]
      properties:
        "id": {"type": "string"}
        namespace: {"type": "array", "items": {"type": "string"}}
        "name": {"type": "string"}
        "type": {"type": "string", "description": "Lakekeeper's clients send this field, and tarn ignores it."}
    DroppedTargets:
      "type": "object"
      description: "At most 1,000 dropped objects."
      additionalProperties: true
      required: ["targets"]
      properties:
        targets: {"type": "array", "items": {"$ref": "#/components/schemas/DroppedTarget"}}
    Erasure:
      "type": "object"
      description: "An erasure."
      additionalProperties: true
      required: ["id", "open-tables", "state", "is-foreign", "columns"]
      properties:
        "id": {"type": "integer", "format": "int64"}
        open-tables: {"type": "integer", "format": "int64"}
        "state": {"type": "string", "x-extensible-enum": ["plan", "running", "complete", "cancelled"], "description": "Known values are plan, running, complete, cancelled."}
        is-foreign: {"type": "boolean", "description": "It was begun in another cluster, such as the source of this standby."}
        columns: {"type": "array", "items": {"type": "string"}, "description": "These are the columns of its filter."}
        "by": {"type": "string"}
        due-ms: {"type": "integer", "format": "int64", "description": "From then on, whatever still has the rows is given up."}
        started-ms: {"type": "integer", "format": "int64"}
        deadline-ms: {"type": "integer", "format": "int64"}
        ended-ms: {"type": "integer", "format": "int64"}
    ErasureBranch:
      "type": "object"
      description: "A branch that has the rows."
      additionalProperties: true
      required: ["name", "rows"]
      properties:
        "name": {"type": "string"}
        "rows": {"type": "integer", "format": "int64"}
    ErasureFence:
      "type": "object"
      description: "The fence of the task."
      additionalProperties: true
      required: ["fence"]
      properties:
        "fence": {"type": "integer", "format": "int64"}
    ErasureFindings:
      "type": "object"
      description: "What a worker has found in its last search of the table."
      additionalProperties: true
      required: ["rows", "table-rows", "table-bytes", "files", "unread-files", "stray-files", "opaque-files", "listed-files", "read-files", "outside-files", "guest-files", "position-files", "other-files", "shared-folders", "partition-columns", "branches"]
      properties:
        "rows": {"type": "integer", "format": "int64", "description": "So many matching rows are in the data files of main, including those that are only marked as deleted."}
        table-rows: {"type": "integer", "format": "int64", "description": "They describe all data files of main."}
        table-bytes: {"type": "integer", "format": "int64", "description": "They describe all data files of main."}
        "files": {"type": "integer", "format": "int64", "description": "So many files of any snapshot have the rows."}
        unread-files: {"type": "integer", "format": "int64", "description": "So many of these could not be decoded, and count because their bounds allow a match."}
        stray-files: {"type": "integer", "format": "int64", "description": "So many files without a snapshot have the rows, or are damaged."}
        opaque-files: {"type": "integer", "format": "int64", "description": "So many manifests, statistics and other files without a snapshot are deleted without a search."}
        listed-files: {"type": "integer", "format": "int64", "description": "So many files are in the table's folders, and so many had to be read because no bounds ruled them out."}
        read-files: {"type": "integer", "format": "int64", "description": "So many files are in the table's folders, and so many had to be read because no bounds ruled them out."}
        outside-files: {"type": "integer", "format": "int64", "description": "Each has a sentence in not-reached if it is above 0."}
        guest-files: {"type": "integer", "format": "int64", "description": "Each has a sentence in not-reached if it is above 0."}
        position-files: {"type": "integer", "format": "int64", "description": "Each has a sentence in not-reached if it is above 0."}
        other-files: {"type": "integer", "format": "int64", "description": "Each has a sentence in not-reached if it is above 0."}
        shared-folders: {"type": "integer", "format": "int64", "description": "Each has a sentence in not-reached if it is above 0."}
        partition-columns: {"type": "integer", "format": "int64", "description": "Each has a sentence in not-reached if it is above 0."}
        refusal: {"type": "string", "description": "It says why tarn cannot rewrite the files that have the rows."}
        branches: {"type": "array", "items": {"$ref": "#/components/schemas/ErasureBranch"}}
    ErasureHolders:
      "type": "object"
      description: "What has the rows now."
      additionalProperties: true
      required: ["snapshots", "branches", "tags", "points", "delta-log"]
      properties:
        snapshots: {"type": "integer", "format": "int64"}
        branches: {"type": "array", "items": {"type": "string"}}
        "tags": {"type": "array", "items": {"type": "string"}}
        points: {"type": "array", "items": {"type": "string"}}
        delta-log: {"type": "boolean", "description": "The statistics in older commits of the table's Delta log may have values of the rows."}
    ErasureList:
      "type": "object"
      description: "The erasures that the caller sees."
      additionalProperties: true
      required: ["erasures"]
      properties:
        erasures: {"type": "array", "items": {"$ref": "#/components/schemas/Erasure"}}
        next-page-token: {"type": "string"}
    ErasureName:
      "type": "object"
      description: "A table, or a namespace with all tables in it and below it that have the filter's columns."
      additionalProperties: true
      required: ["namespace"]
      properties:
        namespace: {"type": "array", "items": {"type": "string"}}
        "table": {"type": "string"}
    ErasureOrder:
      "type": "object"
      description: "What a worker needs for one table of an erasure."
      additionalProperties: true
      required: ["where", "table-uuid", "ranges", "fields", "removes", "has-messages", "has-delta-log", "is-alone", "shares-folders", "since-ms", "folders", "guest-folders"]
      properties:
        "where": {"type": "string"}
        table-uuid: {"type": "string"}
        ranges: {"type": "string"}
        fields: {}
        removes: {"type": "boolean"}
        has-messages: {"type": "boolean"}
        has-delta-log: {"type": "boolean"}
        is-alone: {"type": "boolean"}
        shares-folders: {"type": "boolean"}
        since-ms: {"type": "integer", "format": "int64"}
        folders: {"type": "array", "items": {"type": "string"}}
        guest-folders: {"type": "array", "items": {"type": "string"}, "description": "These are the folders of write.data.path and write.metadata.path that no other table uses."}
    ErasureReport:
      "type": "object"
      description: "An erasure with its tables."
      additionalProperties: true
      required: ["id", "open-tables", "state", "is-foreign", "columns", "tables", "warnings", "not-reached", "exceptions"]
      properties:
        "id": {"type": "integer", "format": "int64"}
        open-tables: {"type": "integer", "format": "int64"}
        "state": {"type": "string", "x-extensible-enum": ["plan", "running", "complete", "cancelled"], "description": "Known values are plan, running, complete, cancelled."}
        is-foreign: {"type": "boolean", "description": "It was begun in another cluster, such as the source of this standby."}
        columns: {"type": "array", "items": {"type": "string"}, "description": "These are the columns of its filter."}
        "by": {"type": "string"}
        due-ms: {"type": "integer", "format": "int64", "description": "From then on, whatever still has the rows is given up."}
        started-ms: {"type": "integer", "format": "int64"}
        deadline-ms: {"type": "integer", "format": "int64"}
        ended-ms: {"type": "integer", "format": "int64"}
        tables: {"type": "array", "items": {"$ref": "#/components/schemas/ErasureTable"}}
        warnings: {"type": "array", "items": {"type": "string"}, "description": "These are reasons to doubt the filter of a plan."}
        not-reached: {"type": "array", "items": {"type": "string"}, "description": "These places may have the rows, and tarn cannot erase them."}
        exceptions: {"type": "integer", "format": "int64", "description": "So many of these sentences, the first ones, are about the tables of this erasure. The others apply to every erasure."}
    ErasureRequest:
      "type": "object"
      description: "The rows to erase."
      additionalProperties: true
      required: ["names", "where"]
      properties:
        "names": {"type": "array", "items": {"$ref": "#/components/schemas/ErasureName"}}
        "where": {"type": "string", "description": "It is a filter as for `tarn erase --where`. No answer to a user repeats it."}
    ErasureStart:
      "type": "object"
      description: "How an erasure runs."
      additionalProperties: true
      properties:
        within-seconds: {"type": "integer", "format": "int64", "description": "It is the deadline, counted from now. The default is 30 days. With 0, all that still has the rows is given up at once."}
        "force": {"type": "boolean", "description": "It starts a plan that has warnings."}
    ErasureTable:
      "type": "object"
      description: "One table of an erasure."
      additionalProperties: true
      required: ["warehouse", "table", "namespace", "role", "step", "is-dropped", "is-scanned", "tries", "erased-rows", "rewritten-files", "rewritten-bytes"]
      properties:
        warehouse: {"type": "string"}
        "table": {"type": "string"}
        namespace: {"type": "array", "items": {"type": "string"}}
        "role": {"type": "string", "x-extensible-enum": ["table", "copy", "rejected"], "description": "Known values are table, copy, rejected."}
        "step": {"type": "string", "x-extensible-enum": ["survey", "planned", "erase", "wait", "purge", "cut", "sweep", "check", "done", "given-up"], "description": "Known values are survey, planned, erase, wait, purge, cut, sweep, check, done, given-up."}
        is-dropped: {"type": "boolean"}
        is-scanned: {"type": "boolean", "description": "It is false where tarn deletes without reading, as for a dropped table or at a standby."}
        "tries": {"type": "integer", "format": "int64"}
        erased-rows: {"type": "integer", "format": "int64"}
        rewritten-files: {"type": "integer", "format": "int64"}
        rewritten-bytes: {"type": "integer", "format": "int64"}
        problem: {"type": "string", "description": "It says why the last try of the step has failed."}
        held-by: {"$ref": "#/components/schemas/ErasureHolders"}
        "found": {"$ref": "#/components/schemas/ErasureFindings"}
        ended-ms: {"type": "integer", "format": "int64"}
        "task": {"type": "integer", "format": "int64"}
        task-state: {"type": "string"}
        progress: {}
    ErrorAnswer:
      "type": "object"
      description: "The body of every answer with a status of 400 or higher."
      additionalProperties: true
      required: ["error"]
      properties:
        "error": {"$ref": "#/components/schemas/ErrorDetail"}
        "plan": {"allOf": [{"$ref": "#/components/schemas/Restoration"}], "description": "The new plan, if a restore is refused because of its plan-id."}
    ErrorDetail:
      "type": "object"
      description: "An error in the format of Iceberg's REST protocol."
      additionalProperties: true
      required: ["message", "type", "code"]
      properties:
        message: {"type": "string", "description": "It says what happened."}
        "type": {"type": "string", "description": "An example is NoSuchWarehouseException."}
        "code": {"type": "integer", "format": "int64", "description": "It repeats the HTTP status."}
    EventFilter:
      "type": "object"
      description: "Which events are sent. The lists are the same as in a request to the change feed."
      additionalProperties: true
      properties:
        operation-types: {"type": "array", "items": {"type": "string"}}
        object-types: {"type": "array", "items": {"type": "string"}}
        catalog-objects-by-name: {"type": "array", "items": {}}
        catalog-objects-by-id: {"type": "array", "items": {}}
    Export:
      "type": "object"
      description: "The tables that another catalog is about to use."
      additionalProperties: true
      required: ["tables"]
      properties:
        tables: {"type": "array", "items": {"$ref": "#/components/schemas/Identifier"}, "description": "Name at most 1,000 tables."}
    FailedAttempt:
      "type": "object"
      description: "An attempt that has failed."
      additionalProperties: true
      required: ["attempt", "fence", "started-ms", "ended-ms", "worker", "error-class", "error"]
      properties:
        attempt: {"type": "integer", "format": "int64"}
        "fence": {"type": "integer", "format": "int64"}
        started-ms: {"type": "integer", "format": "int64"}
        ended-ms: {"type": "integer", "format": "int64"}
        worker: {"type": "string"}
        error-class: {"type": "string"}
        "error": {"type": "string"}
    Failure:
      "type": "object"
      description: "The failure of an attempt."
      additionalProperties: true
      required: ["fence"]
      properties:
        "fence": {"type": "integer", "format": "int64"}
        "log": {"$ref": "#/components/schemas/LastLines"}
        "usage": {"type": "string", "description": "tarn's own worker reports its CPU time and requests here."}
        "error": {"type": "string"}
        error-class: {"type": "string", "x-extensible-enum": ["transient", "conflict", "throttled", "permanent", "yielded"], "description": "Known values are transient, conflict, throttled, permanent, yielded."}
        retry-after-ms: {"type": "integer", "format": "int64"}
    FencedLines:
      "type": "object"
      description: "New lines of the task in the path."
      additionalProperties: true
      required: ["fence", "lines"]
      properties:
        "fence": {"type": "integer", "format": "int64"}
        "lines": {"type": "array", "items": {"anyOf": [{"type": "string"}, {"$ref": "#/components/schemas/LogLine"}]}}
        "from": {"type": "integer", "format": "int64", "description": "With the number of the first line, a repeated request adds no line twice."}
    Fencing:
      "type": "object"
      description: "The standby for which a source is fenced."
      additionalProperties: true
      properties:
        standby: {"type": "string", "description": "Only a replica's worker sets these."}
        promoted-at: {"type": "string", "description": "Only a replica's worker sets these."}
    FileExplanation:
      "type": "object"
      description: "What tarn knows about a file."
      additionalProperties: true
      required: ["path", "found"]
      properties:
        "path": {"type": "string", "description": "It is a whole URL, such as s3://lake/shop/orders/data/a.parquet."}
        "found": {"type": "string", "x-extensible-enum": ["file", "folder", "missing"], "description": "Known values are file, folder, missing."}
        restored: {"$ref": "#/components/schemas/RestoredPath"}
        named-by: {"type": "array", "items": {"$ref": "#/components/schemas/FileUser"}}
        condemned: {"type": "array", "items": {"$ref": "#/components/schemas/Deletion"}, "description": "It lists the decisions to delete a file that still exists."}
        deleted: {"type": "array", "items": {"$ref": "#/components/schemas/Deletion"}}
        next-page-token: {"type": "string", "nullable": true, "description": "It is null when the whole journal has been searched."}
    FilePath:
      "type": "object"
      description: "A file or a folder in a warehouse."
      additionalProperties: true
      required: ["path"]
      properties:
        "path": {"type": "string", "description": "It is a whole URL, such as s3://lake/shop/orders/data/a.parquet."}
    FileQuestion:
      "type": "object"
      description: "A question about a file."
      additionalProperties: true
      required: ["path"]
      properties:
        "path": {"type": "string", "description": "It is a whole URL, such as s3://lake/shop/orders/data/a.parquet."}
        "brief": {"type": "boolean", "description": "True skips the search in manifests and in the journal."}
        page-token: {"type": "string", "description": "Pass the next-page-token of the previous answer."}
    FileUser:
      "type": "object"
      description: "A table that references a file."
      additionalProperties: true
      required: ["id", "state"]
      properties:
        "id": {"type": "string"}
        "state": {"type": "string", "x-extensible-enum": ["live", "waiting", "leaving", "gone"], "description": "Known values are live, waiting, leaving, gone."}
        "table": {"type": "string"}
        "point": {"type": "string", "description": "Of the points that keep the file, this one expires last."}
        point-expires-ms: {"type": "integer", "format": "int64"}
        deletion: {"$ref": "#/components/schemas/Deletion"}
    FileWork:
      "type": "object"
      description: "Work on the files of one folder."
      additionalProperties: true
      required: ["kind", "phase", "warehouse", "folder", "own", "files", "running-ms"]
      properties:
        "kind": {"type": "string"}
        "phase": {"type": "string"}
        warehouse: {"type": "string"}
        folder: {"type": "string"}
        namespace: {"type": "array", "items": {"type": "string"}}
        "table": {"type": "string"}
        "own": {"type": "boolean", "description": "A request of the caller waits for this work."}
        "task": {"type": "integer", "format": "int64", "description": "It is missing while the leader does the work itself."}
        "files": {"type": "integer", "format": "int64", "description": "So many files were handled. A file counts once in each pass."}
        running-ms: {"type": "integer", "format": "int64"}
    FileWorkList:
      "type": "object"
      description: "The work on files that is running."
      additionalProperties: true
      required: ["work"]
      properties:
        "work": {"type": "array", "items": {"$ref": "#/components/schemas/FileWork"}}
    FilterTerm:
      "type": "object"
      description: "How a filter tests one column."
      additionalProperties: true
      required: ["field-id", "test"]
      properties:
        field-id: {"type": "integer", "format": "int64"}
        "test": {"type": "string", "x-extensible-enum": ["equal", "between", "below", "above"], "description": "Known values are equal, between, below, above."}
        values: {"type": "integer", "format": "int64", "description": "It is the length of a list, rounded up to a power of two."}
    FirstAdministrator:
      "type": "object"
      description: "The administrator to create."
      additionalProperties: true
      properties:
        "name": {"type": "string", "description": "The default is admin."}
        enabled: {"type": "boolean", "description": "False leaves access control off. A recovery ignores this field."}
        lifetime-seconds: {"type": "integer", "format": "int64"}
        description: {"type": "string"}
    FocusColumn:
      "type": "object"
      description: "A field of an Iceberg schema."
      additionalProperties: true
      required: ["id", "name", "type", "required"]
      properties:
        "id": {"type": "integer", "format": "int64"}
        "name": {"type": "string"}
        "type": {"type": "string"}
        required: {"type": "boolean"}
    FocusColumns:
      "type": "object"
      description: "The columns of exported charges."
      additionalProperties: true
      required: ["today", "columns"]
      properties:
        "today": {"type": "string"}
        columns: {"type": "array", "items": {"$ref": "#/components/schemas/FocusColumn"}}
    FocusPage:
      "type": "object"
      description: "A page of exported charges."
      additionalProperties: true
      required: ["until", "rows"]
      properties:
        "until": {"type": "string"}
        "rows": {"type": "array", "items": {"type": "object", "additionalProperties": true}}
        next-page-token: {"type": "string", "description": "The last page has no token."}
    FoundTable:
      "type": "object"
      description: "A table that was found."
      additionalProperties: true
      required: ["namespace", "name", "is-hive"]
      properties:
        namespace: {"type": "array", "items": {"type": "string"}}
        "name": {"type": "string"}
        is-hive: {"type": "boolean"}
        column: {"type": "string"}
        last-read-ms: {"type": "integer", "format": "int64", "description": "Upkeep does not count."}
    FoundTables:
      "type": "object"
      description: "The tables that the caller may describe."
      additionalProperties: true
      required: ["tables"]
      properties:
        tables: {"type": "array", "items": {"$ref": "#/components/schemas/FoundTable"}}
        counted-since-ms: {"type": "integer", "format": "int64"}
    GoneTopic:
      "type": "object"
      description: "A deleted topic of a pattern."
      additionalProperties: true
      required: ["topic"]
      properties:
        "topic": {"type": "string"}
        was-read: {"type": "boolean", "description": "Earlier workers send this field, and tarn ignores it."}
    GrantCondition:
      "type": "object"
      description: "When a statement applies."
      additionalProperties: true
      properties:
        "from": {"type": "string"}
        "until": {"type": "string"}
        network: {"type": "string"}
        property: {"type": "string"}
        "value": {"type": "string"}
    GrantList:
      "type": "object"
      description: "Grants and forbids."
      additionalProperties: true
      required: ["grants"]
      properties:
        grants: {"type": "array", "items": {"$ref": "#/components/schemas/Statement"}}
        managed: {"type": "array", "items": {"$ref": "#/components/schemas/AccessObject"}, "description": "Only listGrants names the managed namespaces."}
    GrantQuery:
      "type": "object"
      description: "Which statements to list."
      additionalProperties: true
      properties:
        "on": {"$ref": "#/components/schemas/AccessObject"}
        subject: {"type": "string"}
    Heartbeat:
      "type": "object"
      description: "A worker's sign of life."
      additionalProperties: true
      required: ["session"]
      properties:
        session: {"type": "integer", "format": "int64"}
        draining: {"type": "boolean", "description": "True says that the worker takes no more tasks."}
        "logs": {"type": "array", "items": {"$ref": "#/components/schemas/TaskLines"}}
    Identifier:
      "type": "object"
      description: "The name of an object in a warehouse."
      additionalProperties: true
      required: ["namespace", "name"]
      properties:
        namespace: {"type": "array", "items": {"type": "string"}, "description": "Each item is one level."}
        "name": {"type": "string"}
    "Info":
      "type": "object"
      description: "The server."
      additionalProperties: true
      required: ["server", "version", "default-warehouse", "bootstrapped"]
      properties:
        server: {"type": "string"}
        version: {"type": "string"}
        default-warehouse: {"type": "string"}
        bootstrapped: {"type": "boolean", "description": "It is always true. Lakekeeper's clients expect this field."}
    Issuer:
      "type": "object"
      description: "What a client needs to log in at an identity provider."
      additionalProperties: true
      required: ["name", "issuer", "client-id", "scope"]
      properties:
        "name": {"type": "string"}
        issuer: {"type": "string"}
        client-id: {"type": "string"}
        "scope": {"type": "string"}
        audience: {"type": "string"}
        token-type: {"type": "string"}
        client-secret: {"type": "string"}
        discovered-issuer: {"type": "string"}
    IssuerList:
      "type": "object"
      description: "The identity providers."
      additionalProperties: true
      required: ["issuers"]
      properties:
        issuers: {"type": "array", "items": {"$ref": "#/components/schemas/Issuer"}}
    "Job":
      "type": "object"
      description: "A job. Fields that are 0, false or empty are left out."
      additionalProperties: true
      required: ["name", "kind"]
      properties:
        "name": {"type": "string"}
        "kind": {"type": "string"}
        "queue": {"type": "string", "description": "tarn's own kinds need the queue tables or catalog, as docs/reference/task-kinds.md says."}
        "input": {}
        tenant: {"type": "string"}
        unique: {"type": "string", "description": "Only one unfinished task may have this name."}
        "band": {"type": "string", "x-extensible-enum": ["system", "interactive", "ingest", "maintenance", "backfill"], "description": "Known values are system, interactive, ingest, maintenance, backfill."}
        attempts-max: {"type": "integer", "format": "int64"}
        "need": {"$ref": "#/components/schemas/Resources"}
        "pools": {"type": "object", "additionalProperties": {"type": "integer", "format": "int64"}}
        require: {"type": "object", "additionalProperties": {"type": "string"}, "description": "Only workers with these labels get the task."}
        schedule: {"type": "string", "description": "It has the five fields of cron, or a form such as @daily or @every 10m."}
        time-zone: {"type": "string"}
        "on": {"type": "string", "description": "It names an event, such as update-table."}
        delay-ms: {"type": "integer", "format": "int64"}
        jitter-ms: {"type": "integer", "format": "int64"}
        overlap: {"type": "string", "x-extensible-enum": ["forbid", "queue", "replace"], "description": "Known values are forbid, queue, replace."}
        catch-up: {"type": "string", "x-extensible-enum": ["none", "one", "all"], "description": "Known values are none, one, all."}
        paused: {"type": "boolean"}
        "owner": {"type": "string"}
        next-ms: {"type": "integer", "format": "int64"}
        served-ms: {"type": "integer", "format": "int64"}
        last-task: {"type": "integer", "format": "int64"}
        zone-missing: {"type": "boolean"}
        problem: {"type": "string", "description": "It says why the job's tasks cannot run."}
    JobDefinition:
      "type": "object"
      description: "Work, and when it is due."
      additionalProperties: true
      required: ["name", "kind"]
      properties:
        "name": {"type": "string"}
        "kind": {"type": "string"}
        "queue": {"type": "string", "description": "tarn's own kinds need the queue tables or catalog, as docs/reference/task-kinds.md says."}
        "input": {}
        tenant: {"type": "string"}
        unique: {"type": "string", "description": "Only one unfinished task may have this name."}
        "band": {"type": "string", "x-extensible-enum": ["system", "interactive", "ingest", "maintenance", "backfill"], "description": "Known values are system, interactive, ingest, maintenance, backfill."}
        attempts-max: {"type": "integer", "format": "int64"}
        "need": {"$ref": "#/components/schemas/Resources"}
        "pools": {"type": "object", "additionalProperties": {"type": "integer", "format": "int64"}}
        require: {"type": "object", "additionalProperties": {"type": "string"}, "description": "Only workers with these labels get the task."}
        schedule: {"type": "string", "description": "It has the five fields of cron, or a form such as @daily or @every 10m."}
        time-zone: {"type": "string"}
        "on": {"type": "string", "description": "It names an event, such as update-table."}
        delay-ms: {"type": "integer", "format": "int64"}
        jitter-ms: {"type": "integer", "format": "int64"}
        overlap: {"type": "string", "x-extensible-enum": ["forbid", "queue", "replace"], "description": "Known values are forbid, queue, replace."}
        catch-up: {"type": "string", "x-extensible-enum": ["none", "one", "all"], "description": "Known values are none, one, all."}
        paused: {"type": "boolean"}
    JobList:
      "type": "object"
      description: "A page of jobs."
      additionalProperties: true
      required: ["jobs", "next-page-token"]
      properties:
        "jobs": {"type": "array", "items": {"$ref": "#/components/schemas/Job"}}
        next-page-token: {"type": "string", "nullable": true, "description": "It is null on the last page."}
    KeptRestrictions:
      "type": "object"
      description: "The restrictions of an object that only the old source has."
      additionalProperties: true
      required: ["id", "type", "namespace", "name", "restrictions", "rules"]
      properties:
        "id": {"type": "integer", "format": "int64"}
        "type": {"type": "string", "x-extensible-enum": ["namespace", "table", "view"], "description": "Known values are namespace, table, view."}
        namespace: {"type": "array", "items": {"type": "string"}}
        "name": {"type": "string"}
        restrictions: {"type": "array", "items": {"type": "string"}, "description": "Each is in words, such as: forbid read to user:ann."}
        "rules": {"description": "It has the same for tarn itself. Its form may change between releases."}
    KnownTopic:
      "type": "object"
      description: "The partitions of a topic that any task reads."
      additionalProperties: true
      required: ["topic", "partitions"]
      properties:
        "topic": {"type": "string"}
        partitions: {"type": "array", "items": {"type": "integer", "format": "int64"}}
    LastLines:
      "type": "object"
      description: "The lines that come with the end of an attempt."
      additionalProperties: true
      required: ["lines"]
      properties:
        "lines": {"type": "array", "items": {"anyOf": [{"type": "string"}, {"$ref": "#/components/schemas/LogLine"}]}}
        "from": {"type": "integer", "format": "int64", "description": "With the number of the first line, a repeated request adds no line twice."}
        "id": {"type": "integer", "format": "int64", "description": "tarn's own worker repeats this value here, and the server ignores it."}
        "fence": {"type": "integer", "format": "int64", "description": "tarn's own worker repeats this value here, and the server ignores it."}
    Layout:
      "type": "object"
      description: "How the table is clustered and queried."
      additionalProperties: true
      required: ["mode", "has-unseen-readers", "workload", "is-due", "prices"]
      properties:
        "mode": {"type": "string", "x-extensible-enum": ["none", "declared", "auto"], "description": "Known values are none, declared, auto."}
        cluster-by: {"type": "string", "description": "It has the form of the property `maintenance.cluster-by`."}
        field-ids: {"type": "array", "items": {"type": "integer", "format": "int64"}}
        "curve": {"type": "boolean", "description": "It is false if rows are sorted by one key after the other."}
        problem: {"type": "string", "description": "It says why the declared keys cannot be used."}
        verdict: {"type": "string", "description": "It says why `auto` has or has not chosen keys."}
        has-unseen-readers: {"type": "boolean", "description": "Most loads of the table belong to no commit and to no reported scan."}
        workload: {"type": "array", "items": {"$ref": "#/components/schemas/WorkloadShape"}}
        advice: {"allOf": [{"$ref": "#/components/schemas/LayoutAdvice"}], "description": "It is the last result of the task `advise-layout`, unless the table has taken its keys."}
        outcome: {"$ref": "#/components/schemas/LayoutOutcome"}
        "task": {"type": "integer", "format": "int64", "description": "It is the automatic compaction that has not ended."}
        is-due: {"type": "boolean", "description": "An automatic compaction is about to be made."}
        prices: {"$ref": "#/components/schemas/LayoutPrices"}
    LayoutAdvice:
      "type": "object"
      description: "The best keys for a workload. The amounts are absent if no row was sampled."
      additionalProperties: true
      required: ["table-uuid", "changes", "for-auto", "sampled-rows", "queries"]
      properties:
        table-uuid: {"type": "string"}
        cluster-by: {"type": "string", "description": "It has the form of the property `maintenance.cluster-by`."}
        field-ids: {"type": "array", "items": {"type": "integer", "format": "int64"}}
        "curve": {"type": "boolean", "description": "It is false if rows are sorted by one key after the other."}
        changes: {"type": "boolean", "description": "It is false if the present keys, or the present order, should stay."}
        for-auto: {"type": "boolean"}
        sampled-rows: {"type": "integer", "format": "int64"}
        "gain": {"type": "number", "format": "double", "description": "It is `bytes-before` divided by `bytes-after`."}
        bytes-before: {"type": "integer", "format": "int64", "description": "The reported scans read so much in a month, or the example filters in one run."}
        bytes-after: {"type": "integer", "format": "int64", "description": "The reported scans read so much in a month, or the example filters in one run."}
        rewritten-bytes: {"type": "integer", "format": "int64"}
        saves-a-month: {"type": "number", "format": "double"}
        saves-a-run: {"type": "number", "format": "double"}
        "costs": {"type": "number", "format": "double"}
        currency: {"type": "string"}
        queries: {"type": "array", "items": {"$ref": "#/components/schemas/QueryForecast"}}
    LayoutOutcome:
      "type": "object"
      description: "The share of the table that a scan planned before the present keys, the prediction, and what engines report now."
      additionalProperties: true
      required: ["before", "predicted", "reported", "queries"]
      properties:
        before: {"type": "number", "format": "double"}
        predicted: {"type": "number", "format": "double"}
        reported: {"type": "number", "format": "double"}
        queries: {"type": "array", "items": {"$ref": "#/components/schemas/QueryOutcome"}}
    LayoutPrices:
      "type": "object"
      description: "What a GiB costs when a query reads it, and when it is sorted."
      additionalProperties: true
      required: ["scanned-gib", "rewritten-gib", "currency"]
      properties:
        scanned-gib: {"type": "number", "format": "double"}
        rewritten-gib: {"type": "number", "format": "double"}
        currency: {"type": "string"}
    LeaderMessage:
      "type": "object"
      description: "A message whose content is no part of the API."
      additionalProperties: true
      required: ["message"]
      properties:
        message: {"type": "string", "description": "It is in base64."}
        "fence": {"type": "integer", "format": "int64", "description": "A worker must send it."}
    LeftFiles:
      "type": "object"
      description: "A table that was dropped without a purge."
      additionalProperties: true
      required: ["table-uuid", "location", "deleted-at", "namespace", "name", "bytes"]
      properties:
        table-uuid: {"type": "string"}
        location: {"type": "string"}
        deleted-at: {"type": "string"}
        namespace: {"type": "array", "items": {"type": "string"}, "description": "Each item is one level."}
        "name": {"type": "string"}
        "bytes": {"type": "integer", "format": "int64", "description": "It counts the files of the last snapshot, and is 0 if the writer did not."}
        expiration-date: {"type": "string", "description": "It is present while the table can be restored."}
    LeftFilesList:
      "type": "object"
      description: "A page of tables that were dropped without a purge."
      additionalProperties: true
      required: ["tables", "next-page-token"]
      properties:
        tables: {"type": "array", "items": {"$ref": "#/components/schemas/LeftFiles"}}
        next-page-token: {"type": "string", "nullable": true, "description": "It is null on the last page."}
    LeftFilesTarget:
      "type": "object"
      description: "The dropped table to purge."
      additionalProperties: true
      required: ["table-uuid"]
      properties:
        table-uuid: {"type": "string"}
    LogLine:
      "type": "object"
      description: "A line of a task's log."
      additionalProperties: true
      required: ["text"]
      properties:
        "text": {"type": "string"}
        severity: {"type": "string", "description": "It is DEBUG, INFO, WARN or ERROR."}
        time-ms: {"type": "integer", "format": "int64"}
    LostChange:
      "type": "object"
      description: "An object that has changed."
      additionalProperties: true
      required: ["type", "namespace", "name", "change"]
      properties:
        "type": {"type": "string", "x-extensible-enum": ["namespace", "table", "view"], "description": "Known values are namespace, table, view."}
        namespace: {"type": "array", "items": {"type": "string"}}
        "name": {"type": "string"}
        change: {"type": "string", "x-extensible-enum": ["created", "dropped", "renamed", "changed"], "description": "Known values are created, dropped, renamed, changed."}
        snapshot-count: {"type": "integer", "format": "int64"}
        snapshots: {"type": "array", "items": {"$ref": "#/components/schemas/LostSnapshot"}}
    LostChanges:
      "type": "object"
      description: "The changes after a moment, with at most 1,000 objects and 1,000 snapshots."
      additionalProperties: true
      required: ["since"]
      properties:
        "since": {"type": "string"}
        changes: {"type": "array", "items": {"$ref": "#/components/schemas/LostChange"}}
        change-count: {"type": "integer", "format": "int64"}
        unknown: {"type": "string", "description": "It says why the changes could not be listed."}
        pipelines: {"description": "These are the pipelines that the old source had, with their offsets."}
        "kept": {"type": "array", "items": {"$ref": "#/components/schemas/KeptRestrictions"}, "description": "The old source keeps these restrictions, which its new source lacks."}
    LostRequest:
      "type": "object"
      description: "The moment that a promoted standby had reached."
      additionalProperties: true
      required: ["since"]
      properties:
        "since": {"type": "string"}
    LostSnapshot:
      "type": "object"
      description: "A snapshot that was added to a table."
      additionalProperties: true
      required: ["snapshot-id", "timestamp-ms"]
      properties:
        snapshot-id: {"type": "string"}
        timestamp-ms: {"type": "integer", "format": "int64"}
        operation: {"type": "string"}
        added-records: {"type": "string"}
        pipeline: {"type": "string"}
    MissingChanges:
      "type": "object"
      description: "The number of changes in one snapshot of the table of rejected messages."
      additionalProperties: true
      required: ["changes", "snapshot"]
      properties:
        changes: {"type": "integer", "format": "int64"}
        snapshot: {"type": "integer", "format": "int64"}
    NewerTable:
      "type": "object"
      description: "A table that has received commits after the backup. Settle each such table before you take the warehouse over."
      additionalProperties: true
      required: ["namespace", "name"]
      properties:
        namespace: {"type": "array", "items": {"type": "string"}, "description": "Each item is one level."}
        "name": {"type": "string"}
        metadata-location: {"type": "string", "description": "The table takes this later file of its own, and keeps its id. Without it, the later commits are given up."}
    Ownership:
      "type": "object"
      description: "Whether the cluster owns a warehouse."
      additionalProperties: true
      required: ["owned", "imported-tables"]
      properties:
        "owned": {"type": "boolean"}
        "why": {"type": "string", "description": "It says why the cluster is not the owner."}
        imported-tables: {"type": "integer", "format": "int64", "description": "It counts the imported and exported tables that are not taken over yet."}
    PartitionOffset:
      "type": "object"
      description: "Where a partition is read next."
      additionalProperties: true
      required: ["topic", "partition"]
      properties:
        "topic": {"type": "string"}
        partition: {"type": "integer", "format": "int64"}
        "next": {"type": "integer", "format": "int64"}
        position: {"type": "string", "description": "Pulsar's positions are LEDGER:ENTRY."}
    PartitionProgress:
      "type": "object"
      description: "How far a partition has been read."
      additionalProperties: true
      required: ["topic", "partition", "task", "end", "lag", "messages-per-s", "bytes-per-s", "timestamp-ms"]
      properties:
        "topic": {"type": "string"}
        partition: {"type": "integer", "format": "int64"}
        "next": {"type": "integer", "format": "int64"}
        position: {"type": "string", "description": "Pulsar's positions are LEDGER:ENTRY."}
        "task": {"type": "integer", "format": "int64", "description": "It is the slot of the task that reads the partition."}
        "end": {"type": "integer", "format": "int64"}
        "lag": {"type": "integer", "format": "int64"}
        messages-per-s: {"type": "integer", "format": "int64"}
        bytes-per-s: {"type": "integer", "format": "int64"}
        oldest: {"type": "string", "description": "It is the first position that Pulsar still has."}
        timestamp-ms: {"type": "integer", "format": "int64", "description": "It is the time of the last committed message."}
        behind-ms: {"type": "integer", "format": "int64", "description": "It is the age of that message while more messages wait."}
        dormant: {"type": "boolean", "description": "A dormant partition is not read, but its offset is kept."}
    PartitionRange:
      "type": "object"
      description: "The offsets that a broker has."
      additionalProperties: true
      required: ["topic", "partition", "first", "end"]
      properties:
        "topic": {"type": "string"}
        partition: {"type": "integer", "format": "int64"}
        "first": {"type": "integer", "format": "int64"}
        "end": {"type": "integer", "format": "int64"}
        at-time: {"type": "integer", "format": "int64"}
        first-position: {"type": "string", "description": "Only Pulsar has positions."}
        end-position: {"type": "string", "description": "Only Pulsar has positions."}
        at-time-position: {"type": "string", "description": "Only Pulsar has positions."}
    Pipeline:
      "type": "object"
      description: "A pipeline and its progress."
      additionalProperties: true
      required: ["name", "id", "definition", "has-secrets", "replay-wanted", "state", "commits", "messages", "rows", "rejected", "bytes", "missing-changes", "lag", "messages-per-s", "bytes-per-s", "lag-is-known", "last-commit-ms", "freshness-ms", "history", "partitions", "tasks"]
      properties:
        "name": {"type": "string"}
        "id": {"type": "integer", "format": "int64", "description": "No later pipeline gets the same number."}
        definition: {"allOf": [{"$ref": "#/components/schemas/PipelineDefinition"}], "description": "It never has the secrets."}
        has-secrets: {"type": "boolean"}
        replay-wanted: {"type": "boolean"}
        "owner": {"type": "string"}
        cluster-id: {"type": "string"}
        "state": {"type": "string", "x-extensible-enum": ["running", "paused", "blocked"], "description": "Known values are running, paused, blocked."}
        question: {"$ref": "#/components/schemas/PipelineQuestion"}
        problem: {"type": "string", "description": "It says why a running pipeline is stalled. The pipeline tries again automatically."}
        subscription: {"type": "string", "description": "Only a pipeline from Pulsar has it."}
        commits: {"type": "integer", "format": "int64", "description": "It is a sum over all commits."}
        messages: {"type": "integer", "format": "int64", "description": "It is a sum over all commits."}
        "rows": {"type": "integer", "format": "int64", "description": "It is a sum over all commits."}
        rejected: {"type": "integer", "format": "int64", "description": "It is a sum over all commits."}
        "bytes": {"type": "integer", "format": "int64", "description": "It is a sum over all commits."}
        reasons: {"type": "array", "items": {"$ref": "#/components/schemas/RejectionReason"}, "description": "It has up to four reasons, the most common one first."}
        missing-changes: {"type": "integer", "format": "int64", "description": "It counts the rejected changes that the tables of a pipeline with a key still lack."}
        unfilled: {"type": "array", "items": {"$ref": "#/components/schemas/UnfilledTable"}}
        "lag": {"type": "integer", "format": "int64", "description": "It is a sum over all partitions."}
        messages-per-s: {"type": "integer", "format": "int64", "description": "It is a sum over all partitions."}
        bytes-per-s: {"type": "integer", "format": "int64", "description": "It is a sum over all partitions."}
        lag-is-known: {"type": "boolean", "description": "If it is false, lag is only the last reported value."}
        last-commit-ms: {"type": "integer", "format": "int64"}
        freshness-ms: {"type": "integer", "format": "int64", "description": "It is the age that the oldest message of the last commit had at that commit."}
        history: {"type": "integer", "format": "int64", "description": "This many commits can be undone."}
        partitions: {"type": "array", "items": {"$ref": "#/components/schemas/PartitionProgress"}}
        "tasks": {"type": "array", "items": {"$ref": "#/components/schemas/PipelineTask"}}
    PipelineAssignment:
      "type": "object"
      description: "What a worker is to read."
      additionalProperties: true
      required: ["id", "replay", "known", "partitions"]
      properties:
        "id": {"type": "integer", "format": "int64"}
        replay: {"type": "integer", "format": "int64"}
        "known": {"type": "array", "items": {"$ref": "#/components/schemas/KnownTopic"}}
        partitions: {"type": "array", "items": {"$ref": "#/components/schemas/AssignedPartition"}}
        tables: {"type": "array", "items": {"$ref": "#/components/schemas/PipelineTable"}}
        definition: {"allOf": [{"$ref": "#/components/schemas/PipelineDefinition"}], "description": "It includes the secrets."}
    PipelineDefinition:
      "type": "object"
      description: "What a pipeline reads and writes; docs/reference/pipelines.md explains the fields and their defaults."
      additionalProperties: true
      required: ["name", "brokers", "table", "namespace"]
      properties:
        "name": {"type": "string"}
        brokers: {"type": "string"}
        "table": {"type": "string"}
        namespace: {"type": "array", "items": {"type": "string"}}
        topics: {"type": "array", "items": {"type": "string"}, "description": "Give either topics or topic-pattern."}
        topic-pattern: {"type": "string"}
        "start": {"type": "string", "description": "It is earliest, latest, or a time in RFC 3339."}
        security: {"type": "string", "x-extensible-enum": ["plaintext", "tls", "sasl", "sasl-tls"], "description": "Known values are plaintext, tls, sasl, sasl-tls."}
        sasl-mechanism: {"type": "string", "description": "See docs/reference/kafka.md."}
        sasl-user: {"type": "string", "description": "See docs/reference/kafka.md."}
        ca-certificate: {"type": "string", "description": "See docs/reference/kafka.md."}
        client-certificate: {"type": "string", "description": "See docs/reference/kafka.md."}
        token-url: {"type": "string", "description": "See docs/reference/kafka.md."}
        token-scope: {"type": "string", "description": "See docs/reference/kafka.md."}
        aws-region: {"type": "string", "description": "See docs/reference/kafka.md."}
        pulsar-admin: {"type": "string", "description": "See docs/guides/ingest-pulsar.md."}
        pulsar-namespace: {"type": "string", "description": "See docs/guides/ingest-pulsar.md."}
        pulsar-subscription: {"type": "string", "description": "See docs/guides/ingest-pulsar.md."}
        format: {"type": "string", "x-extensible-enum": ["json", "avro", "protobuf", "csv", "bytes", "debezium"], "description": "Known values are json, avro, protobuf, csv, bytes, debezium."}
        registry: {"type": "string", "description": "See docs/reference/message-formats.md."}
        registry-user: {"type": "string", "description": "See docs/reference/message-formats.md."}
        registry-api: {"type": "string", "description": "See docs/reference/message-formats.md."}
        registry-context: {"type": "string", "description": "See docs/reference/message-formats.md."}
        registry-token-url: {"type": "string", "description": "See docs/reference/message-formats.md."}
        registry-token-scope: {"type": "string", "description": "See docs/reference/message-formats.md."}
        key-format: {"type": "string"}
        time-unit: {"type": "string"}
        csv-delimiter: {"type": "string"}
        route-by: {"type": "string"}
        rejected-table: {"type": "string"}
        on-reject: {"type": "string", "x-extensible-enum": ["table", "stop"], "description": "Known values are table, stop."}
        on-doubt: {"type": "string", "x-extensible-enum": ["stop", "report"], "description": "Known values are stop, report."}
        placeholder: {"type": "string", "description": "It is the connector's unavailable.value.placeholder."}
        csv-columns: {"type": "array", "items": {"type": "string"}}
        columns: {"type": "array", "items": {"type": "string"}}
        "key": {"type": "array", "items": {"type": "string"}}
        partition-by: {"type": "array", "items": {"type": "string"}}
        sort-by: {"type": "array", "items": {"type": "string"}}
        kafka-settings: {"type": "object", "additionalProperties": {"type": "string"}}
        properties: {"type": "object", "additionalProperties": {"type": "string"}}
        rename: {"type": "object", "additionalProperties": {"type": "string"}, "description": "The new name of each field. See docs/guides/map-fields.md."}
        "drop": {"type": "array", "items": {"type": "string"}, "description": "Fields of the messages."}
        flatten: {"type": "array", "items": {"type": "string"}, "description": "Fields of the messages."}
        create-tables: {"type": "boolean"}
        evolve-schema: {"type": "boolean"}
        freshness-ms: {"type": "integer", "format": "int64"}
        file-bytes: {"type": "integer", "format": "int64"}
        "tasks": {"type": "integer", "format": "int64"}
        secrets: {"allOf": [{"$ref": "#/components/schemas/PipelineSecrets"}], "description": "A replacement without this field keeps the stored secrets, and an empty object removes them."}
    PipelineList:
      "type": "object"
      description: "The pipelines of a warehouse."
      additionalProperties: true
      required: ["pipelines"]
      properties:
        pipelines: {"type": "array", "items": {"$ref": "#/components/schemas/Pipeline"}}
    PipelineQuestion:
      "type": "object"
      description: "Why a pipeline is blocked."
      additionalProperties: true
      required: ["kind"]
      properties:
        "kind": {"type": "string", "x-extensible-enum": ["truncated", "topic-changed", "cluster-changed", "table-changed", "deletes-missed", "key-changed", "rejected", "existing-table", "differs"], "description": "Known values are truncated, topic-changed, cluster-changed, table-changed, deletes-missed, key-changed, rejected, existing-table, differs."}
        "topic": {"type": "string"}
        "text": {"type": "string"}
        partitions: {"type": "array", "items": {"type": "integer", "format": "int64"}}
        offset: {"type": "integer", "format": "int64", "description": "For the kind rejected, it names the message."}
        "table": {"type": "string", "description": "It names the dropped table. A worker sends it for the kind key-changed."}
        dropped: {"type": "string", "description": "For the kind table-changed, it is the id of a dropped table that can be restored."}
        tables: {"type": "array", "items": {"type": "string"}, "description": "For the kind existing-table, it names the tables."}
        "key": {"type": "array", "items": {"type": "string"}, "description": "A worker sends the new key for the kind key-changed."}
    PipelineReport:
      "type": "object"
      description: "What a worker has seen; docs/reference/pipeline-api.md explains the protocol."
      additionalProperties: true
      required: ["task", "fence"]
      properties:
        "task": {"type": "integer", "format": "int64"}
        "fence": {"type": "integer", "format": "int64"}
        wants-definition: {"type": "boolean"}
        keeps-problem: {"type": "boolean"}
        cluster-id: {"type": "string"}
        problem: {"type": "string"}
        partitions: {"type": "array", "items": {"$ref": "#/components/schemas/PartitionRange"}}
        "gone": {"type": "array", "items": {"$ref": "#/components/schemas/GoneTopic"}}
        question: {"$ref": "#/components/schemas/PipelineQuestion"}
        missing: {"$ref": "#/components/schemas/MissingChanges"}
    PipelineSecrets:
      "type": "object"
      description: "The secrets of a pipeline. Only its own tasks can read them."
      additionalProperties: true
      properties:
        sasl-password: {"type": "string"}
        client-key: {"type": "string"}
        client-key-password: {"type": "string"}
        registry-password: {"type": "string"}
        registry-token: {"type": "string"}
        pulsar-token: {"type": "string"}
    PipelineTable:
      "type": "object"
      description: "What earlier tasks have stored about a table."
      additionalProperties: true
      properties:
        "table": {"type": "string"}
        source: {"type": "string"}
        unfilled: {"type": "string"}
        "why": {"type": "string"}
        "key": {"type": "array", "items": {"type": "string"}}
        "id": {"type": "integer", "format": "int64"}
        parent: {"type": "integer", "format": "int64"}
        snapshot: {"type": "integer", "format": "int64"}
        ordinal: {"type": "integer", "format": "int64"}
        event-shape: {"type": "integer", "format": "int64"}
        warned: {"type": "integer", "format": "int64"}
        key-test: {"type": "integer", "format": "int64"}
    PipelineTask:
      "type": "object"
      description: "One task of a pipeline."
      additionalProperties: true
      required: ["slot", "task", "state", "worker"]
      properties:
        "slot": {"type": "integer", "format": "int64"}
        "task": {"type": "integer", "format": "int64"}
        "state": {"type": "string"}
        worker: {"type": "string"}
        problem: {"type": "string"}
        last-error: {"type": "string"}
    "Point":
      "type": "object"
      description: "A named point."
      additionalProperties: true
      required: ["name", "time-ms", "namespace", "created-ms", "expires-ms", "allow-engine-drops"]
      properties:
        "name": {"type": "string"}
        time-ms: {"type": "integer", "format": "int64", "description": "It is the moment that the point shows."}
        namespace: {"type": "array", "items": {"type": "string"}, "description": "It is empty if the point covers the warehouse."}
        "table": {"type": "string", "description": "Only the point that undoes the restore of one table has it."}
        created-ms: {"type": "integer", "format": "int64"}
        expires-ms: {"type": "integer", "format": "int64"}
        "by": {"type": "string", "description": "It is the user that has created the point."}
        comment: {"type": "string"}
        allow-engine-drops: {"type": "boolean"}
        unreadable-tables: {"type": "integer", "format": "int64", "description": "So many tables and views had already lost their rows of that moment. Only a new point has it."}
    PointKeeping:
      "type": "object"
      description: "A new lifetime of a point."
      additionalProperties: true
      required: ["keep-seconds"]
      properties:
        keep-seconds: {"type": "integer", "format": "int64", "description": "The point expires this long from now."}
    PointList:
      "type": "object"
      description: "The points whose warehouse, namespace or table the caller sees."
      additionalProperties: true
      required: ["points"]
      properties:
        points: {"type": "array", "items": {"$ref": "#/components/schemas/Point"}}
        history-begins-ms: {"type": "integer", "format": "int64", "description": "It is the earliest time that can be read. It is absent while the history is off."}
    PointRequest:
      "type": "object"
      description: "A point to create."
      additionalProperties: true
      required: ["name"]
      properties:
        "name": {"type": "string", "description": "It begins with a letter."}
        namespace: {"type": "array", "items": {"type": "string"}, "description": "Without it, the point covers the warehouse."}
        "at": {"type": "string", "description": "It is a time in the history window, or another point. The default is now."}
        keep-seconds: {"type": "integer", "format": "int64", "description": "The point expires this long from now. The default is 30 days."}
        comment: {"type": "string"}
        allow-engine-drops: {"type": "boolean", "description": "True accepts drops after which an engine may delete the table's files itself."}
    Policy:
      "type": "object"
      description: "A maintenance policy in Apache Polaris's format."
      additionalProperties: true
      required: ["name", "policy-type", "inheritable", "version"]
      properties:
        "name": {"type": "string"}
        policy-type: {"type": "string"}
        inheritable: {"type": "boolean"}
        version: {"type": "integer", "format": "int64"}
        description: {"type": "string"}
        content: {"type": "string", "description": "It is a JSON document in a string."}
    PolicyAnswer:
      "type": "object"
      description: "One policy."
      additionalProperties: true
      required: ["policy"]
      properties:
        policy: {"$ref": "#/components/schemas/Policy"}
    PolicyMapping:
      "type": "object"
      description: "Where a policy is attached."
      additionalProperties: true
      required: ["target"]
      properties:
        target: {"$ref": "#/components/schemas/PolicyTarget"}
    PolicyNames:
      "type": "object"
      description: "The names of policies."
      additionalProperties: true
      required: ["identifiers"]
      properties:
        identifiers: {"type": "array", "items": {"$ref": "#/components/schemas/Identifier"}}
    PolicyRequest:
      "type": "object"
      description: "A policy to create."
      additionalProperties: true
      required: ["name", "type", "content"]
      properties:
        "name": {"type": "string"}
        "type": {"type": "string", "description": "An example is system.data-compaction."}
        content: {"type": "string", "description": "It is a JSON document in a string."}
        description: {"type": "string"}
    PolicyTarget:
      "type": "object"
      description: "A warehouse, a namespace or a table."
      additionalProperties: true
      required: ["type"]
      properties:
        "type": {"type": "string", "x-extensible-enum": ["catalog", "namespace", "table-like"], "description": "Known values are catalog, namespace, table-like."}
        "path": {"type": "array", "items": {"type": "string"}, "description": "It has the levels of the namespace, and then the table's name."}
    PolicyUpdate:
      "type": "object"
      description: "A change of a policy."
      additionalProperties: true
      required: ["current-policy-version"]
      properties:
        current-policy-version: {"type": "integer", "format": "int64"}
        description: {"type": "string"}
        content: {"type": "string", "description": "It is a JSON document in a string."}
    PoolSize:
      "type": "object"
      description: "The capacity of a pool."
      additionalProperties: true
      required: ["capacity"]
      properties:
        capacity: {"type": "integer", "format": "int64"}
    PriceSheet:
      "type": "object"
      description: "The prices of all reports."
      additionalProperties: true
      required: ["date", "currency", "cpu-hour", "gpu-hour", "node-hour", "disk-gib-month", "stores"]
      properties:
        "date": {"type": "string"}
        currency: {"type": "string"}
        cpu-hour: {"type": "number", "format": "double"}
        gpu-hour: {"type": "number", "format": "double"}
        node-hour: {"type": "number", "format": "double"}
        disk-gib-month: {"type": "number", "format": "double"}
        scanned-tib: {"type": "number", "format": "double", "description": "It is what your engines cost for each TiB that queries read. The default is 5."}
        stores: {"type": "object", "additionalProperties": {"$ref": "#/components/schemas/StorePrices"}, "description": "It needs the keys file, s3, gcs and azure."}
    PrivilegeOnObject:
      "type": "object"
      description: "A privilege on an object."
      additionalProperties: true
      required: ["privilege", "on"]
      properties:
        privilege: {"type": "string"}
        "on": {"$ref": "#/components/schemas/AccessObject"}
    Promotion:
      "type": "object"
      description: "How a standby is promoted."
      additionalProperties: true
      properties:
        "mode": {"type": "string", "x-extensible-enum": ["planned", "forced", "cancel"], "description": "The default is planned, which fences the source first. Known values are planned, forced, cancel."}
    Protection:
      "type": "object"
      description: "Whether a drop is refused."
      additionalProperties: true
      required: ["protected"]
      properties:
        protected: {"type": "boolean"}
    "Purge":
      "type": "object"
      description: "The removal of one dropped object."
      additionalProperties: true
      required: ["id", "type", "step", "purge", "position", "removed-files", "has-left-files"]
      properties:
        "id": {"type": "string"}
        "type": {"type": "string"}
        "step": {"type": "string"}
        "purge": {"type": "boolean", "description": "It is true if files are deleted too."}
        position: {"type": "integer", "format": "int64"}
        removed-files: {"type": "integer", "format": "int64"}
        has-left-files: {"type": "boolean"}
    PurgeList:
      "type": "object"
      description: "The removals that have not ended."
      additionalProperties: true
      required: ["purges"]
      properties:
        purges: {"type": "array", "items": {"$ref": "#/components/schemas/Purge"}}
    QueryForecast:
      "type": "object"
      description: "The shares of the table that one shape reads, now and with the advised keys."
      additionalProperties: true
      required: ["filter", "terms", "scans", "before", "after", "planned-before", "planned-after", "loses"]
      properties:
        filter: {"type": "string"}
        "terms": {"type": "array", "items": {"$ref": "#/components/schemas/FilterTerm"}}
        "scans": {"type": "number", "format": "double"}
        before: {"type": "number", "format": "double", "description": "They count the row groups that a reader cannot skip."}
        "after": {"type": "number", "format": "double", "description": "They count the row groups that a reader cannot skip."}
        planned-before: {"type": "number", "format": "double", "description": "They count whole files, as scan reports do."}
        planned-after: {"type": "number", "format": "double", "description": "They count whole files, as scan reports do."}
        "loses": {"type": "boolean"}
    QueryOutcome:
      "type": "object"
      description: "The same for one shape."
      additionalProperties: true
      required: ["filter", "terms", "before", "predicted", "reported"]
      properties:
        filter: {"type": "string"}
        "terms": {"type": "array", "items": {"$ref": "#/components/schemas/FilterTerm"}}
        before: {"type": "number", "format": "double"}
        predicted: {"type": "number", "format": "double"}
        reported: {"type": "number", "format": "double"}
    Reader:
      "type": "object"
      description: "What one engine of a user has received of one table."
      additionalProperties: true
      required: ["user", "table", "engine", "is-dropped", "is-upkeep", "loads", "credentials", "signatures", "plans", "previews", "first-ms", "last-ms", "of-the-past"]
      properties:
        "user": {"type": "string", "description": "It is empty while access control is off."}
        "table": {"type": "string"}
        engine: {"type": "string"}
        is-dropped: {"type": "boolean"}
        is-upkeep: {"type": "boolean", "description": "The client lacks the privilege read, or is one of tarn's own programs that shows no rows."}
        "loads": {"type": "integer", "format": "int64"}
        credentials: {"type": "integer", "format": "int64"}
        signatures: {"type": "integer", "format": "int64"}
        "plans": {"type": "integer", "format": "int64"}
        previews: {"type": "integer", "format": "int64"}
        first-ms: {"type": "integer", "format": "int64"}
        last-ms: {"type": "integer", "format": "int64"}
        of-the-past: {"type": "integer", "format": "int64", "description": "So many of these were for an earlier moment of the warehouse."}
    ReaderList:
      "type": "object"
      description: "Readers, with one item for each table, user and engine."
      additionalProperties: true
      required: ["readers"]
      properties:
        readers: {"type": "array", "items": {"$ref": "#/components/schemas/Reader"}}
        counted-since-ms: {"type": "integer", "format": "int64"}
    ReaderQuestion:
      "type": "object"
      description: "A user whose reads are wanted."
      additionalProperties: true
      required: ["user"]
      properties:
        "user": {"type": "string", "description": "It has the form user:NAME."}
    Receipt:
      "type": "object"
      description: "How many files the leader has taken so far."
      additionalProperties: true
      required: ["received"]
      properties:
        received: {"type": "integer", "format": "int64"}
    RejectionReason:
      "type": "object"
      description: "Why messages were rejected."
      additionalProperties: true
      properties:
        "text": {"type": "string", "description": "It is one example."}
        "count": {"type": "integer", "format": "int64"}
        "kind": {"type": "integer", "format": "int64", "description": "It is a hash that similar reasons share."}
    Replica:
      "type": "object"
      description: "A standby, or a warehouse that was promoted or is fenced."
      additionalProperties: true
      required: ["warehouse", "state", "skipped-tables", "not-covered", "missed-points", "pipelines", "pipelines-without-secrets"]
      properties:
        warehouse: {"type": "string"}
        "state": {"type": "string", "x-extensible-enum": ["loading", "following", "promoting", "promoted", "fenced"], "description": "Known values are loading, following, promoting, promoted, fenced."}
        source-uri: {"type": "string"}
        source-warehouse: {"type": "string"}
        moment: {"type": "string", "description": "The standby equals its source at this moment."}
        moment-ms: {"type": "integer", "format": "int64"}
        lag-ms: {"type": "integer", "format": "int64"}
        lag-limit-seconds: {"type": "integer", "format": "int64"}
        delete-after-seconds: {"type": "integer", "format": "int64"}
        "task": {"type": "integer", "format": "int64"}
        await-files: {"type": "boolean"}
        changed-ms: {"type": "integer", "format": "int64", "description": "It is the time of the promotion or the fence."}
        source-fenced: {"type": "boolean", "description": "It is false after a forced promotion."}
        fencing: {"type": "boolean", "description": "It is true after a forced promotion, until the old source has been fenced."}
        problem: {"type": "string"}
        skipped-tables: {"type": "array", "items": {"$ref": "#/components/schemas/SkippedTable"}, "description": "It has at most 100 tables."}
        not-covered: {"type": "array", "items": {"type": "string"}, "description": "The source has things of these kinds, which no standby gets."}
        missed-points: {"type": "array", "items": {"type": "string"}, "description": "The standby lacks these points of its source. The list has the 100 newest."}
        pipelines: {"type": "array", "items": {"type": "string"}, "description": "They run as soon as the warehouse is writable."}
        pipelines-without-secrets: {"type": "array", "items": {"type": "string"}, "description": "They run at the source, but stay paused after a promotion."}
        "point": {"type": "string", "description": "This point keeps what the warehouse had before it became a standby."}
        "lost": {"allOf": [{"$ref": "#/components/schemas/LostChanges"}], "description": "An old source records these changes before it follows its former standby."}
    ReplicaCheck:
      "type": "object"
      description: "The change that is tried. Without a member, that is a planned promotion."
      additionalProperties: true
      properties:
        promote: {"type": "string", "x-extensible-enum": ["planned", "forced", "cancel"], "description": "The answer shows the standby as it is now. Known values are planned, forced, cancel."}
        create: {"allOf": [{"$ref": "#/components/schemas/ReplicaRequest"}], "description": "The answer shows the standby as it would begin."}
        "head": {"description": "With the head of the source's listing, a creation also fails if the standby would not follow that source."}
    ReplicaCursor:
      "type": "object"
      description: "Where a listing begins. Without a cursor, it has everything."
      additionalProperties: true
      properties:
        cursor: {}
        "after": {"type": "string", "description": "The standby has reached this moment. The listing ends at the next point behind it."}
    ReplicaList:
      "type": "object"
      description: "The replicas of the warehouses that the caller owns."
      additionalProperties: true
      required: ["replicas"]
      properties:
        replicas: {"type": "array", "items": {"$ref": "#/components/schemas/Replica"}}
    ReplicaListing:
      "type": "object"
      description: "What has changed."
      additionalProperties: true
      required: ["head", "objects"]
      properties:
        "head": {}
        objects: {}
        dropped: {}
        pipelines: {}
    ReplicaOrders:
      "type": "object"
      description: "What the task of a replica must know."
      additionalProperties: true
      required: ["identity", "location", "serial", "loading", "first", "promoting", "promoted"]
      properties:
        identity: {"type": "string"}
        location: {"type": "string"}
        serial: {"type": "integer", "format": "int64"}
        loading: {"type": "boolean"}
        "first": {"type": "boolean"}
        promoting: {"type": "boolean"}
        promoted: {"type": "boolean"}
        moment: {"type": "string"}
        settings: {}
    ReplicaReport:
      "type": "object"
      description: "A report of a replica's task."
      additionalProperties: true
      required: ["task", "fence"]
      properties:
        "task": {"type": "integer", "format": "int64"}
        "fence": {"type": "integer", "format": "int64"}
        wants-settings: {"type": "boolean"}
        source-fenced: {"type": "boolean"}
        problem: {"type": "string"}
        "round": {}
    ReplicaRequest:
      "type": "object"
      description: "The source of a standby."
      additionalProperties: true
      required: ["source-uri"]
      properties:
        source-uri: {"type": "string"}
        source-warehouse: {"type": "string", "description": "The default is the name of the standby."}
        source-token: {"type": "string", "description": "It is encrypted before it is stored."}
        ca-certificate: {"type": "string", "description": "It is the authority of the source's certificate, as PEM."}
        await-files: {"type": "boolean", "description": "True waits for data files that the bucket replicates by itself."}
        outside-files: {"type": "boolean", "description": "True also copies files outside a table's own folders, although the source has access control."}
        bytes-per-second: {"type": "integer", "format": "int64"}
        delete-after-seconds: {"type": "integer", "format": "int64", "description": "Dropped tables and the files of expired snapshots stay this long. The default is 7 days."}
        lag-limit-seconds: {"type": "integer", "format": "int64", "description": "A larger lag raises a condition. The default is 300."}
        overwrite: {"type": "boolean", "description": "True accepts a warehouse that is not empty, or another source than before."}
    Resources:
      "type": "object"
      description: "What a task needs, or what a worker has."
      additionalProperties: true
      properties:
        cpu-milli: {"type": "integer", "format": "int64"}
        memory-mib: {"type": "integer", "format": "int64"}
        scratch-mib: {"type": "integer", "format": "int64"}
        "gpu": {"type": "integer", "format": "int64"}
    Restoration:
      "type": "object"
      description: "What a restore has done, or would do."
      additionalProperties: true
      required: ["plan-id", "dry-run", "to", "to-ms", "steps", "left", "pipelines", "notes"]
      properties:
        plan-id: {"type": "string", "description": "It changes whenever the restore would do something else."}
        dry-run: {"type": "boolean"}
        "to": {"type": "string", "description": "This text means the same moment in every later request."}
        "to-ms": {"type": "integer", "format": "int64"}
        undo-point: {"type": "string", "description": "A restore to this point undoes the restore. It is absent if nothing has changed."}
        "steps": {"type": "array", "items": {"$ref": "#/components/schemas/RestoreStep"}}
        "left": {"type": "array", "items": {"$ref": "#/components/schemas/RestoreLeft"}}
        pipelines: {"type": "array", "items": {"$ref": "#/components/schemas/RestoredPipeline"}}
        "notes": {"type": "array", "items": {"type": "string"}}
    RestoreLeft:
      "type": "object"
      description: "An object that stays as it is."
      additionalProperties: true
      required: ["type", "namespace", "why", "foreign"]
      properties:
        "type": {"type": "string", "x-extensible-enum": ["table", "view", "namespace"], "description": "Known values are table, view, namespace."}
        namespace: {"type": "array", "items": {"type": "string"}}
        "name": {"type": "string", "description": "A namespace has none."}
        "why": {"type": "string"}
        foreign: {"type": "boolean", "description": "It is true if other programs own the table. Such a table does not need partial."}
    RestoreRequest:
      "type": "object"
      description: "A restore."
      additionalProperties: true
      required: ["to"]
      properties:
        "to": {"type": "string", "description": "It is the name of a point, a time in RFC 3339 with a zone, or milliseconds since 1970."}
        namespace: {"type": "array", "items": {"type": "string"}}
        "table": {"type": "string", "description": "It names a table or a view, and needs a namespace."}
        dry-run: {"type": "boolean", "description": "True only reports what the restore would do."}
        partial: {"type": "boolean", "description": "True restores the other objects if some tables or views cannot be set back. Otherwise the answer is 409."}
        plan-id: {"type": "string", "description": "Pass that of a dry run. If the restore would now do anything else, the answer is 409, with the new Restoration as plan."}
    RestoreStep:
      "type": "object"
      description: "An object that the restore changes, with its name afterwards. A dropped object has its last name."
      additionalProperties: true
      required: ["type", "namespace", "action", "parts", "notes"]
      properties:
        "type": {"type": "string", "x-extensible-enum": ["table", "view", "namespace"], "description": "Known values are table, view, namespace."}
        namespace: {"type": "array", "items": {"type": "string"}}
        "name": {"type": "string", "description": "A namespace has none."}
        action: {"type": "string", "x-extensible-enum": ["set-back", "undrop", "drop", "rename", "create"], "description": "Known values are set-back, undrop, drop, rename, create."}
        renamed-from: {"$ref": "#/components/schemas/Identifier"}
        "parts": {"type": "array", "items": {"type": "string"}, "description": "They are the parts that go back."}
        snapshot-id: {"type": "string", "description": "It is the snapshot of the branch main after the restore."}
        from-records: {"type": "integer", "format": "int64", "description": "They count the live rows before and after the restore."}
        to-records: {"type": "integer", "format": "int64", "description": "They count the live rows before and after the restore."}
        from-records-at-most: {"type": "boolean", "description": "It is true if that number is an upper limit, because deletes may remove more rows."}
        to-records-at-most: {"type": "boolean", "description": "It is true if that number is an upper limit, because deletes may remove more rows."}
        "notes": {"type": "array", "items": {"type": "string"}}
    RestoredPath:
      "type": "object"
      description: "A path that is protected against deletion."
      additionalProperties: true
      required: ["path"]
      properties:
        "path": {"type": "string", "description": "It is a whole URL, such as s3://lake/shop/orders/data/a.parquet."}
        "by": {"type": "string"}
        restored-ms: {"type": "integer", "format": "int64"}
    RestoredPathList:
      "type": "object"
      description: "A page of restored paths."
      additionalProperties: true
      required: ["paths", "next-page-token"]
      properties:
        "paths": {"type": "array", "items": {"$ref": "#/components/schemas/RestoredPath"}}
        next-page-token: {"type": "string", "nullable": true, "description": "It is null on the last page."}
    RestoredPipeline:
      "type": "object"
      description: "A pipeline that writes to restored tables."
      additionalProperties: true
      required: ["name", "partitions", "messages", "paused"]
      properties:
        "name": {"type": "string"}
        partitions: {"type": "integer", "format": "int64", "description": "It counts the partitions whose offsets change."}
        messages: {"type": "integer", "format": "int64", "description": "The pipeline will read this many messages again. Below 0, it skips messages."}
        paused: {"type": "boolean", "description": "It is true if the pipeline was running, and the restore pauses it."}
        "left": {"type": "string", "description": "It says why the offsets and the tables of the pipeline stay as they are."}
        "note": {"type": "string"}
    RestrictionList:
      "type": "object"
      description: "The names on which restrictions wait."
      additionalProperties: true
      required: ["restrictions"]
      properties:
        restrictions: {"type": "array", "items": {"$ref": "#/components/schemas/Restrictions"}}
    RestrictionTarget:
      "type": "object"
      description: "A name, or the place in which to look for names."
      additionalProperties: true
      required: ["on"]
      properties:
        "on": {"$ref": "#/components/schemas/AccessObject"}
    Restrictions:
      "type": "object"
      description: "What the next object with this name will get."
      additionalProperties: true
      required: ["on", "since", "forbids", "policies", "protected"]
      properties:
        "on": {"allOf": [{"$ref": "#/components/schemas/AccessObject"}], "description": "Tables and views share their names, so both have the type table."}
        "since": {"type": "string"}
        forbids: {"type": "array", "items": {"$ref": "#/components/schemas/Statement"}}
        policies: {"type": "array", "items": {"$ref": "#/components/schemas/WaitingPolicy"}}
        protected: {"type": "boolean"}
        encryption-key: {"type": "string", "description": "A table without the property encryption.key-id cannot take the name."}
    Resumption:
      "type": "object"
      description: "How a pipeline continues."
      additionalProperties: true
      properties:
        "from": {"type": "string", "x-extensible-enum": ["earliest", "latest", "same", "reject", "recreate", "filled"], "description": "It answers a question. The value filled clears the list unfilled, and answers only the question differs. Known values are earliest, latest, same, reject, recreate, filled."}
        offsets: {"type": "array", "items": {"$ref": "#/components/schemas/PartitionOffset"}}
    Revocation:
      "type": "object"
      description: "Whether files are kept for a borrower."
      additionalProperties: true
      required: ["id", "revoked"]
      properties:
        "id": {"type": "string"}
        revoked: {"type": "boolean", "description": "True allows deletions that can damage the borrower."}
    Rewind:
      "type": "object"
      description: "How far to go back. Give exactly one of the first three fields."
      additionalProperties: true
      properties:
        to-snapshot: {"description": "It is a snapshot id, as an integer or a string."}
        to-time-ms: {"type": "integer", "format": "int64"}
        to-start: {"type": "boolean"}
        "force": {"type": "boolean", "description": "True accepts the loss of other writers' rows."}
    "Role":
      "type": "object"
      description: "A role."
      additionalProperties: true
      required: ["name", "members"]
      properties:
        "name": {"type": "string"}
        members: {"type": "array", "items": {"type": "string"}}
    RoleList:
      "type": "object"
      description: "The roles that the caller may see."
      additionalProperties: true
      required: ["roles"]
      properties:
        "roles": {"type": "array", "items": {"$ref": "#/components/schemas/Role"}}
    Safeguard:
      "type": "object"
      description: "One protection of a warehouse's files."
      additionalProperties: true
      required: ["status", "detail"]
      properties:
        status: {"type": "string", "x-extensible-enum": ["holds", "missing", "unknown"], "description": "Known values are holds, missing, unknown."}
        detail: {"type": "string"}
        "fix": {"type": "string"}
    SafeguardList:
      "type": "object"
      description: "What protects a warehouse's files from clients."
      additionalProperties: true
      required: ["bypass", "versions"]
      properties:
        bypass: {"allOf": [{"$ref": "#/components/schemas/Safeguard"}], "description": "It holds if clients need no keys that can delete."}
        versions: {"allOf": [{"$ref": "#/components/schemas/Safeguard"}], "description": "It holds if the bucket keeps deleted files."}
    Saving:
      "type": "object"
      description: "A command that would save money. Its figures are estimates, which the command's dry run confirms."
      additionalProperties: true
      required: ["kind", "warehouse", "table", "why", "command", "words", "bytes", "saves-a-month"]
      properties:
        "kind": {"type": "string"}
        warehouse: {"type": "string"}
        "table": {"type": "string"}
        "why": {"type": "string"}
        command: {"type": "string"}
        "words": {"type": "array", "items": {"type": "string"}, "description": "It has the arguments of the command."}
        "then": {"type": "string", "description": "This second command frees the bytes."}
        otherwise: {"type": "string", "description": "This command saves less, and keeps the table."}
        "bytes": {"type": "integer", "format": "int64"}
        saves-a-month: {"type": "number", "format": "double"}
    SkippedTable:
      "type": "object"
      description: "A table of the source that the standby lacks."
      additionalProperties: true
      required: ["id", "namespace", "name", "why"]
      properties:
        "id": {"type": "integer", "format": "int64"}
        namespace: {"type": "array", "items": {"type": "string"}}
        "name": {"type": "string"}
        "why": {"type": "string"}
    Source:
      "type": "object"
      description: "A file that references other files."
      additionalProperties: true
      required: ["location", "type", "needed"]
      properties:
        location: {"type": "string"}
        "type": {"type": "string", "x-extensible-enum": ["manifest-list", "manifest"], "description": "Known values are manifest-list, manifest."}
        needed: {"type": "boolean"}
        expired: {"type": "boolean", "description": "Only expired snapshots need it, so an engine may have deleted it or its manifests."}
        total-data-files: {"type": "integer", "format": "int64"}
        total-delete-files: {"type": "integer", "format": "int64"}
        list-bytes: {"type": "integer", "format": "int64", "description": "They are the size of the manifest list and its number of entries at its commit."}
        manifests: {"type": "integer", "format": "int64", "description": "They are the size of the manifest list and its number of entries at its commit."}
    SourceList:
      "type": "object"
      description: "A page of manifest lists and manifests."
      additionalProperties: true
      required: ["sources", "next"]
      properties:
        sources: {"type": "array", "items": {"$ref": "#/components/schemas/Source"}}
        "next": {"type": "integer", "format": "int64", "nullable": true, "description": "It is null on the last page."}
    SourcesRequest:
      "type": "object"
      description: "A position in an exchange of docs/reference/unneeded-files.md."
      additionalProperties: true
      required: ["fence", "from"]
      properties:
        "fence": {"type": "integer", "format": "int64"}
        "from": {"type": "integer", "format": "int64", "description": "It counts the items of earlier requests."}
    Statement:
      "type": "object"
      description: "A grant or a forbid."
      additionalProperties: true
      required: ["effect", "subject", "privileges", "on"]
      properties:
        effect: {"type": "string", "x-extensible-enum": ["grant", "forbid"], "description": "Known values are grant, forbid."}
        subject: {"type": "string"}
        privileges: {"type": "array", "items": {"type": "string"}}
        "on": {"$ref": "#/components/schemas/AccessObject"}
        grant-option: {"type": "boolean"}
        condition: {"$ref": "#/components/schemas/GrantCondition"}
        inherited: {"type": "boolean", "description": "True means that the object has this forbid from an earlier object."}
    StorageProfile:
      "type": "object"
      description: "How tarn reaches a store; docs/operations/storage.md explains the fields. In a hand-written update, null removes a field."
      additionalProperties: true
      properties:
        credentials: {"type": "string", "x-extensible-enum": ["none", "static", "sts", "sas", "downscope"], "description": "It says which credentials the clients get. Known values are none, static, sts, sas, downscope."}
        endpoint: {"type": "string"}
        read-only: {"type": "boolean"}
        allow-private-endpoint: {"type": "boolean"}
        access-key-id: {"type": "string", "description": "Use it with S3 or Google Cloud Storage."}
        sts-endpoint: {"type": "string", "description": "Use it with S3 or Google Cloud Storage."}
        region: {"type": "string", "description": "Use it with S3."}
        role-arn: {"type": "string", "description": "Use it with S3."}
        external-id: {"type": "string", "description": "Use it with S3."}
        storage-class: {"type": "string", "description": "Use it with S3."}
        "sse": {"type": "string", "description": "Use it with S3."}
        kms-key-id: {"type": "string", "description": "Use it with S3."}
        path-style: {"type": "boolean", "description": "Use it with S3."}
        remote-signing: {"type": "boolean", "description": "Use it with S3."}
        "tags": {"type": "object", "additionalProperties": {"type": "string"}, "description": "Use it with S3."}
        client-email: {"type": "string", "description": "Use it with Google Cloud Storage."}
        token-uri: {"type": "string", "description": "Use it with Google Cloud Storage."}
        account: {"type": "string", "description": "Use it with Azure."}
        secret-access-key: {"type": "string", "description": "No answer contains this secret."}
        session-token: {"type": "string", "description": "No answer contains this secret."}
        private-key-id: {"type": "string", "description": "No answer contains this secret."}
        private-key: {"type": "string", "description": "No answer contains this secret."}
        access-token: {"type": "string", "description": "No answer contains this secret."}
        account-key: {"type": "string", "description": "No answer contains this secret."}
        sas-token: {"type": "string", "description": "No answer contains this secret."}
    StorePrices:
      "type": "object"
      description: "The prices of one kind of store."
      additionalProperties: true
      required: ["reads-1000", "writes-1000", "hot"]
      properties:
        reads-1000: {"type": "number", "format": "double"}
        writes-1000: {"type": "number", "format": "double"}
        "hot": {"$ref": "#/components/schemas/ClassPrices"}
        "warm": {"allOf": [{"$ref": "#/components/schemas/ClassPrices"}], "description": "A missing class has the prices of the class before it."}
        "cold": {"allOf": [{"$ref": "#/components/schemas/ClassPrices"}], "description": "A missing class has the prices of the class before it."}
        archive: {"allOf": [{"$ref": "#/components/schemas/ClassPrices"}], "description": "A missing class has the prices of the class before it."}
    StoredLine:
      "type": "object"
      description: "A line, and the attempt that wrote it."
      additionalProperties: true
      required: ["text", "fence", "attempt", "line"]
      properties:
        "text": {"type": "string"}
        severity: {"type": "string", "description": "It is DEBUG, INFO, WARN or ERROR."}
        time-ms: {"type": "integer", "format": "int64"}
        "fence": {"type": "integer", "format": "int64"}
        attempt: {"type": "integer", "format": "int64"}
        "line": {"type": "integer", "format": "int64"}
    TableOwnership:
      "type": "object"
      description: "A table, and what another catalog may have committed to it."
      additionalProperties: true
      required: ["namespace", "name", "imported", "exported"]
      properties:
        namespace: {"type": "array", "items": {"type": "string"}, "description": "Each item is one level."}
        "name": {"type": "string"}
        imported: {"type": "boolean"}
        exported: {"type": "boolean"}
        unfinished: {"type": "boolean", "description": "It is true if an import has not copied all partitions. Such a table cannot be taken over."}
        metadata-location: {"type": "string", "description": "It is present if the folder has a newer metadata file than the catalog knows."}
        newer-metadata-location: {"type": "string", "description": "It is present if the folder has a newer metadata file than the catalog knows."}
        continues: {"type": "boolean", "description": "It is true if the newer file builds on the catalog's version."}
        has-later-erasure: {"type": "boolean", "description": "An erasure has removed rows in the newer commits, so they must not be given up."}
        is-own: {"type": "boolean", "description": "It is true if a later state of this catalog has written the newer file. Such a table is settled by `newer` in a take-over."}
        has-delta-log: {"type": "boolean", "description": "Such a table needs one commit after the take-over, which may be empty."}
        refusal: {"type": "string", "description": "It says why the newer commits cannot be kept."}
        moved-to: {"type": "string", "description": "The table has moved to this folder."}
        moved-metadata-location: {"type": "string", "description": "It is the newest file of a moved table, if that can be registered in this warehouse."}
        "lost": {"type": "boolean", "description": "It is true if the store lacks the table's metadata file or its current manifest list, as after a purge."}
    TableOwnershipList:
      "type": "object"
      description: "A page of tables."
      additionalProperties: true
      required: ["tables", "next-page-token"]
      properties:
        tables: {"type": "array", "items": {"$ref": "#/components/schemas/TableOwnership"}}
        next-page-token: {"type": "string", "nullable": true, "description": "It is null on the last page."}
    TableQuestion:
      "type": "object"
      description: "What the tables must have. Both conditions may be combined."
      additionalProperties: true
      properties:
        column: {"type": "string", "description": "It is a name, or the path of a nested field. Letter case does not matter."}
        unread-for-seconds: {"type": "integer", "format": "int64", "description": "It must not reach back before the cluster began to count readers."}
    TakeOver:
      "type": "object"
      description: "What to take over."
      additionalProperties: true
      properties:
        warehouse: {"type": "boolean"}
        tables: {"type": "array", "items": {"$ref": "#/components/schemas/Identifier"}, "description": "Name at most 1,000 imported or exported tables."}
        "newer": {"$ref": "#/components/schemas/NewerTable"}
    "Task":
      "type": "object"
      description: "A task. Fields that are 0, false or empty are left out."
      additionalProperties: true
      required: ["id", "kind", "state"]
      properties:
        "id": {"type": "integer", "format": "int64"}
        "kind": {"type": "string"}
        "queue": {"type": "string", "description": "tarn's own kinds need the queue tables or catalog, as docs/reference/task-kinds.md says."}
        "input": {}
        tenant: {"type": "string"}
        unique: {"type": "string", "description": "Only one unfinished task may have this name."}
        "band": {"type": "string", "x-extensible-enum": ["system", "interactive", "ingest", "maintenance", "backfill"], "description": "Known values are system, interactive, ingest, maintenance, backfill."}
        attempts-max: {"type": "integer", "format": "int64"}
        "need": {"$ref": "#/components/schemas/Resources"}
        "pools": {"type": "object", "additionalProperties": {"type": "integer", "format": "int64"}}
        require: {"type": "object", "additionalProperties": {"type": "string"}, "description": "Only workers with these labels get the task."}
        "state": {"type": "string", "x-extensible-enum": ["delayed", "ready", "blocked", "running", "done", "parked", "cancelled"], "description": "Known values are delayed, ready, blocked, running, done, parked, cancelled."}
        definition: {"type": "string", "description": "It names the job that created the task."}
        "owner": {"type": "string"}
        worker: {"type": "string"}
        blocked-by: {"type": "string"}
        "error": {"type": "string"}
        error-class: {"type": "string"}
        traceparent: {"type": "string"}
        waiting: {"type": "string", "description": "It says why no worker has taken a ready task."}
        attempt: {"type": "integer", "format": "int64"}
        "fence": {"type": "integer", "format": "int64"}
        "lost": {"type": "integer", "format": "int64", "description": "It counts the workers that were lost during the task."}
        due-again: {"type": "boolean"}
        endless: {"type": "boolean"}
        created-ms: {"type": "integer", "format": "int64"}
        not-before-ms: {"type": "integer", "format": "int64"}
        started-ms: {"type": "integer", "format": "int64"}
        ended-ms: {"type": "integer", "format": "int64"}
        stop-by-ms: {"type": "integer", "format": "int64"}
        room-by-ms: {"type": "integer", "format": "int64"}
        checkpoint-ms: {"type": "integer", "format": "int64"}
        progress: {"description": "The form depends on the kind of task."}
        checkpoint: {"description": "The form depends on the kind of task."}
        result: {"description": "The form depends on the kind of task."}
        failures: {"type": "array", "items": {"$ref": "#/components/schemas/FailedAttempt"}, "description": "It has the last five failed attempts."}
        cpu-ms: {"type": "integer", "format": "int64"}
        gpu-ms: {"type": "integer", "format": "int64"}
        store-reads: {"type": "integer", "format": "int64"}
        store-writes: {"type": "integer", "format": "int64"}
        "gpus": {"type": "array", "items": {"type": "integer", "format": "int64"}}
    TaskBatch:
      "type": "object"
      description: "At most 256 tasks."
      additionalProperties: true
      required: ["tasks"]
      properties:
        "tasks": {"type": "array", "items": {"anyOf": [{"$ref": "#/components/schemas/Work"}, {"$ref": "#/components/schemas/TaskPart"}]}}
        parts-of: {"allOf": [{"$ref": "#/components/schemas/TaskFence"}], "description": "A worker names its own task here to divide it. Each item is then a TaskPart."}
    TaskFence:
      "type": "object"
      description: "A task, and the proof that a worker holds it."
      additionalProperties: true
      required: ["id", "fence"]
      properties:
        "id": {"type": "integer", "format": "int64"}
        "fence": {"type": "integer", "format": "int64"}
    TaskLines:
      "type": "object"
      description: "New lines of one task of a worker."
      additionalProperties: true
      required: ["id", "fence", "lines"]
      properties:
        "id": {"type": "integer", "format": "int64"}
        "fence": {"type": "integer", "format": "int64"}
        "lines": {"type": "array", "items": {"anyOf": [{"type": "string"}, {"$ref": "#/components/schemas/LogLine"}]}}
        "from": {"type": "integer", "format": "int64", "description": "With the number of the first line, a repeated request adds no line twice."}
    TaskList:
      "type": "object"
      description: "A page of tasks."
      additionalProperties: true
      required: ["tasks", "next-page-token"]
      properties:
        "tasks": {"type": "array", "items": {"$ref": "#/components/schemas/Task"}}
        next-page-token: {"type": "string", "nullable": true, "description": "It is null on the last page."}
    TaskLog:
      "type": "object"
      description: "The stored lines of a task's log."
      additionalProperties: true
      required: ["lines"]
      properties:
        "lines": {"type": "array", "items": {"$ref": "#/components/schemas/StoredLine"}}
    TaskPart:
      "type": "object"
      description: "A table of a larger task, or a piece of one table."
      additionalProperties: true
      properties:
        "input": {"type": "object", "additionalProperties": true}
        "part": {"type": "object", "additionalProperties": true}
    Tenant:
      "type": "object"
      description: "A tenant."
      additionalProperties: true
      required: ["name", "warehouses"]
      properties:
        "name": {"type": "string"}
        warehouses: {"type": "array", "items": {"type": "string"}}
    TenantList:
      "type": "object"
      description: "The tenants that the caller sees."
      additionalProperties: true
      required: ["tenants"]
      properties:
        tenants: {"type": "array", "items": {"$ref": "#/components/schemas/Tenant"}}
    TenantWeight:
      "type": "object"
      description: "A tenant's share."
      additionalProperties: true
      required: ["weight"]
      properties:
        weight: {"type": "integer", "format": "int64", "description": "The default share is 100."}
        "queue": {"type": "string"}
    "Token":
      "type": "object"
      description: "A token of tarn's own."
      additionalProperties: true
      required: ["id", "user", "description"]
      properties:
        "id": {"type": "string"}
        "user": {"type": "string"}
        description: {"type": "string"}
        created: {"type": "string", "description": "Times are RFC 3339 in UTC."}
        expires: {"type": "string", "description": "Times are RFC 3339 in UTC."}
        "token": {"type": "string", "description": "The secret is shown only when the token is created."}
    TokenList:
      "type": "object"
      description: "The tokens that the caller may see."
      additionalProperties: true
      required: ["tokens"]
      properties:
        tokens: {"type": "array", "items": {"$ref": "#/components/schemas/Token"}}
    TokenRequest:
      "type": "object"
      description: "A token to create."
      additionalProperties: true
      required: ["user"]
      properties:
        "user": {"type": "string"}
        lifetime-seconds: {"type": "integer", "format": "int64"}
        description: {"type": "string"}
    UndroppedList:
      "type": "object"
      description: "The restored objects, with their present names."
      additionalProperties: true
      required: ["restored"]
      properties:
        restored: {"type": "array", "items": {"$ref": "#/components/schemas/DroppedTarget"}}
    UnfilledTable:
      "type": "object"
      description: "A table whose rows may differ from the source. An entry about all tables comes first, and has the definition's table."
      additionalProperties: true
      required: ["table", "columns"]
      properties:
        "table": {"type": "string"}
        columns: {"type": "string"}
        "why": {"type": "string", "description": "It lists each cause other than a change of these columns."}
    UnneededFile:
      "type": "object"
      description: "A file that no table needs."
      additionalProperties: true
      required: ["location"]
      properties:
        location: {"type": "string"}
        "bytes": {"type": "integer", "format": "int64", "description": "An orphan needs this field."}
        modified-ms: {"type": "integer", "format": "int64", "description": "An orphan needs this field."}
    UnneededFiles:
      "type": "object"
      description: "At most 1,000 files that no table needs."
      additionalProperties: true
      required: ["fence", "from", "files"]
      properties:
        "fence": {"type": "integer", "format": "int64"}
        "from": {"type": "integer", "format": "int64", "description": "It counts the items of earlier requests."}
        "files": {"type": "array", "items": {"$ref": "#/components/schemas/UnneededFile"}}
    Validation:
      "type": "object"
      description: "The result of testing a store."
      additionalProperties: true
      required: ["warehouse", "checks", "valid"]
      properties:
        warehouse: {"type": "string"}
        checks: {"type": "array", "items": {"$ref": "#/components/schemas/ValidationCheck"}}
        "valid": {"type": "boolean", "description": "It is false if a check has failed."}
    ValidationCheck:
      "type": "object"
      description: "One test of a store."
      additionalProperties: true
      required: ["name", "detail", "status"]
      properties:
        "name": {"type": "string"}
        detail: {"type": "string"}
        status: {"type": "string", "x-extensible-enum": ["pass", "warn", "fail", "skip"], "description": "Known values are pass, warn, fail, skip."}
    Verification:
      "type": "object"
      description: "What earlier checks of the table's files have left for the next one."
      additionalProperties: true
      required: ["accepted-ms", "copied-ms", "awaits-restore"]
      properties:
        accepted-ms: {"type": "integer", "format": "int64", "description": "Files that were written again up to this time are accepted. It is 0 if there are none."}
        copied-ms: {"type": "integer", "format": "int64", "description": "A copy or a replica may have restored files up to this time. It is 0 if none has run."}
        awaits-restore: {"type": "boolean", "description": "The last check has found damage, so a file that was written since counts as restored if it agrees with its manifest."}
    WaitingPolicy:
      "type": "object"
      description: "The name of a policy."
      additionalProperties: true
      required: ["namespace", "name"]
      properties:
        namespace: {"type": "array", "items": {"type": "string"}}
        "name": {"type": "string"}
    Warehouse:
      "type": "object"
      description: "A warehouse."
      additionalProperties: true
      required: ["id", "name", "status", "storage-type", "has-secret", "storage-version"]
      properties:
        "id": {"type": "string"}
        "name": {"type": "string"}
        status: {"type": "string"}
        storage-type: {"type": "string", "x-extensible-enum": ["file", "s3", "gcs", "adls"], "description": "Known values are file, s3, gcs, adls."}
        has-secret: {"type": "boolean"}
        storage-version: {"type": "integer", "format": "int64", "description": "It grows with each change of the storage profile."}
        access-control: {"type": "boolean", "description": "Only getWarehouse has this field, and only while access control is on."}
        location: {"type": "string", "description": "It begins with file://, s3://, gs:// or abfss://."}
        storage: {"allOf": [{"$ref": "#/components/schemas/StorageProfile"}], "nullable": true}
        delete-profile: {"$ref": "#/components/schemas/DeleteProfile"}
        publish: {"type": "string", "x-extensible-enum": ["sync", "async"], "description": "It says whether a commit waits until its metadata file is written. Known values are sync, async."}
        scan-planning: {"type": "string", "x-extensible-enum": ["client", "server"], "description": "Known values are client, server."}
        metadata-compression: {"type": "string", "x-extensible-enum": ["none", "gzip"], "description": "Known values are none, gzip."}
        layout: {"type": "string", "x-extensible-enum": ["unique", "plain"], "description": "With plain, a table's folder is NAMESPACE/TABLE. Known values are unique, plain."}
        hive-includes: {"type": "string", "description": "Further warehouses whose tables this warehouse's Hive clients see, separated by commas."}
        shared-locations: {"type": "boolean", "description": "True allows the folders of tables to overlap."}
        delta-log: {"type": "boolean", "description": "True gives new tables a Delta log."}
        engines-delete: {"type": "boolean", "description": "True lets the credentials and signatures of writers delete files, which tarn cannot bring back. The default is false."}
        protected: {"type": "boolean", "description": "True refuses a drop of the warehouse."}
        history-seconds: {"type": "integer", "format": "int64", "description": "The warehouse can be read and restored this far back. The default is 5 days, and 0 turns the history off."}
    WarehouseList:
      "type": "object"
      description: "The warehouses that the caller sees."
      additionalProperties: true
      required: ["warehouses"]
      properties:
        warehouses: {"type": "array", "items": {"$ref": "#/components/schemas/Warehouse"}}
    WarehouseRequest:
      "type": "object"
      description: "A warehouse to create. It needs one of the two names."
      additionalProperties: true
      properties:
        "name": {"type": "string"}
        warehouse-name: {"type": "string", "description": "Lakekeeper's clients send this field instead of name."}
        location: {"type": "string", "description": "It begins with file://, s3://, gs:// or abfss://."}
        storage: {"allOf": [{"$ref": "#/components/schemas/StorageProfile"}], "nullable": true}
        delete-profile: {"$ref": "#/components/schemas/DeleteProfile"}
        publish: {"type": "string", "x-extensible-enum": ["sync", "async"], "description": "It says whether a commit waits until its metadata file is written. Known values are sync, async."}
        scan-planning: {"type": "string", "x-extensible-enum": ["client", "server"], "description": "Known values are client, server."}
        metadata-compression: {"type": "string", "x-extensible-enum": ["none", "gzip"], "description": "Known values are none, gzip."}
        layout: {"type": "string", "x-extensible-enum": ["unique", "plain"], "description": "With plain, a table's folder is NAMESPACE/TABLE. Known values are unique, plain."}
        hive-includes: {"type": "string", "description": "Further warehouses whose tables this warehouse's Hive clients see, separated by commas."}
        shared-locations: {"type": "boolean", "description": "True allows the folders of tables to overlap."}
        delta-log: {"type": "boolean", "description": "True gives new tables a Delta log."}
        engines-delete: {"type": "boolean", "description": "True lets the credentials and signatures of writers delete files, which tarn cannot bring back. The default is false."}
        protected: {"type": "boolean", "description": "True refuses a drop of the warehouse."}
        history-seconds: {"type": "integer", "format": "int64", "description": "The warehouse can be read and restored this far back. The default is 5 days, and 0 turns the history off."}
    WarehouseSettings:
      "type": "object"
      description: "The settings of a warehouse. In an update, a setting that is left out keeps its value."
      additionalProperties: true
      properties:
        location: {"type": "string", "description": "It begins with file://, s3://, gs:// or abfss://."}
        storage: {"allOf": [{"$ref": "#/components/schemas/StorageProfile"}], "nullable": true}
        delete-profile: {"$ref": "#/components/schemas/DeleteProfile"}
        publish: {"type": "string", "x-extensible-enum": ["sync", "async"], "description": "It says whether a commit waits until its metadata file is written. Known values are sync, async."}
        scan-planning: {"type": "string", "x-extensible-enum": ["client", "server"], "description": "Known values are client, server."}
        metadata-compression: {"type": "string", "x-extensible-enum": ["none", "gzip"], "description": "Known values are none, gzip."}
        layout: {"type": "string", "x-extensible-enum": ["unique", "plain"], "description": "With plain, a table's folder is NAMESPACE/TABLE. Known values are unique, plain."}
        hive-includes: {"type": "string", "description": "Further warehouses whose tables this warehouse's Hive clients see, separated by commas."}
        shared-locations: {"type": "boolean", "description": "True allows the folders of tables to overlap."}
        delta-log: {"type": "boolean", "description": "True gives new tables a Delta log."}
        engines-delete: {"type": "boolean", "description": "True lets the credentials and signatures of writers delete files, which tarn cannot bring back. The default is false."}
        protected: {"type": "boolean", "description": "True refuses a drop of the warehouse."}
        history-seconds: {"type": "integer", "format": "int64", "description": "The warehouse can be read and restored this far back. The default is 5 days, and 0 turns the history off."}
    Webhook:
      "type": "object"
      description: "A webhook. The path of its URL is hidden, because it may be a secret."
      additionalProperties: true
      required: ["name", "url", "status", "delivered", "failures", "behind", "continuation-token", "error"]
      properties:
        "name": {"type": "string"}
        "url": {"type": "string"}
        filter: {"allOf": [{"$ref": "#/components/schemas/EventFilter"}], "nullable": true}
        allow-private-endpoint: {"type": "boolean"}
        "owner": {"type": "string"}
        status: {"type": "string", "x-extensible-enum": ["active", "failing", "paused"], "description": "Known values are active, failing, paused."}
        delivered: {"type": "integer", "format": "int64"}
        failures: {"type": "integer", "format": "int64"}
        behind: {"type": "boolean"}
        continuation-token: {"type": "string"}
        "error": {"type": "string"}
    WebhookList:
      "type": "object"
      description: "The webhooks of a warehouse."
      additionalProperties: true
      required: ["webhooks"]
      properties:
        webhooks: {"type": "array", "items": {"$ref": "#/components/schemas/Webhook"}}
    WebhookRequest:
      "type": "object"
      description: "A webhook to create."
      additionalProperties: true
      required: ["name", "url"]
      properties:
        "name": {"type": "string"}
        "url": {"type": "string"}
        filter: {"allOf": [{"$ref": "#/components/schemas/EventFilter"}], "nullable": true}
        allow-private-endpoint: {"type": "boolean"}
        secret: {"type": "string", "description": "It is whsec_ and base64. Without it, tarn generates a secret."}
    WebhookSecret:
      "type": "object"
      description: "A new webhook."
      additionalProperties: true
      required: ["name"]
      properties:
        "name": {"type": "string"}
        secret: {"type": "string", "description": "A secret that tarn has generated is shown only here."}
    "Work":
      "type": "object"
      description: "What a task does, and which worker may do it; docs/reference/worker-protocol.md explains the fields."
      additionalProperties: true
      required: ["kind"]
      properties:
        "kind": {"type": "string"}
        "queue": {"type": "string", "description": "tarn's own kinds need the queue tables or catalog, as docs/reference/task-kinds.md says."}
        "input": {}
        tenant: {"type": "string"}
        unique: {"type": "string", "description": "Only one unfinished task may have this name."}
        "band": {"type": "string", "x-extensible-enum": ["system", "interactive", "ingest", "maintenance", "backfill"], "description": "Known values are system, interactive, ingest, maintenance, backfill."}
        attempts-max: {"type": "integer", "format": "int64"}
        "need": {"$ref": "#/components/schemas/Resources"}
        "pools": {"type": "object", "additionalProperties": {"type": "integer", "format": "int64"}}
        require: {"type": "object", "additionalProperties": {"type": "string"}, "description": "Only workers with these labels get the task."}
    Worker:
      "type": "object"
      description: "A registered worker. Fields that are 0, false or empty are left out."
      additionalProperties: true
      required: ["name"]
      properties:
        "name": {"type": "string"}
        queues: {"type": "array", "items": {"type": "string"}}
        labels: {"type": "object", "additionalProperties": {"type": "string"}}
        capacity: {"$ref": "#/components/schemas/Resources"}
        lease-ms: {"type": "integer", "format": "int64"}
        topology: {"description": "It describes the GPUs and their links; see docs/reference/gpus.md."}
        session: {"type": "integer", "format": "int64"}
        lease-until-ms: {"type": "integer", "format": "int64"}
        running: {"type": "integer", "format": "int64"}
        looked: {"type": "integer", "format": "int64", "description": "The scheduler continues its search for tasks from this position."}
        "used": {"$ref": "#/components/schemas/Resources"}
        gpus-busy: {"type": "array", "items": {"type": "integer", "format": "int64"}}
        draining: {"type": "boolean"}
        partial: {"type": "boolean"}
        "owner": {"type": "string"}
    WorkerList:
      "type": "object"
      description: "A page of workers."
      additionalProperties: true
      required: ["workers", "next-page-token"]
      properties:
        workers: {"type": "array", "items": {"$ref": "#/components/schemas/Worker"}}
        next-page-token: {"type": "string", "nullable": true, "description": "It is null on the last page."}
    WorkerRequest:
      "type": "object"
      description: "What a worker offers."
      additionalProperties: true
      required: ["name"]
      properties:
        "name": {"type": "string"}
        queues: {"type": "array", "items": {"type": "string"}}
        labels: {"type": "object", "additionalProperties": {"type": "string"}}
        capacity: {"$ref": "#/components/schemas/Resources"}
        lease-ms: {"type": "integer", "format": "int64"}
        topology: {"description": "It describes the GPUs and their links; see docs/reference/gpus.md."}
    WorkloadShape:
      "type": "object"
      description: "The scans of one shape in about the last 30 days."
      additionalProperties: true
      required: ["filter", "terms", "scans", "weight", "fair-weight", "shared-field-ids"]
      properties:
        filter: {"type": "string"}
        "terms": {"type": "array", "items": {"$ref": "#/components/schemas/FilterTerm"}}
        "scans": {"type": "number", "format": "double"}
        weight: {"type": "number", "format": "double", "description": "Each scan counts with the share of the columns that it reads."}
        fair-weight: {"type": "number", "format": "double", "description": "It is the same, but no reader weighs more than the second heaviest one."}
        reported: {"type": "number", "format": "double", "description": "It is the share of the table's bytes that recent scans have planned."}
        shared-field-ids: {"type": "array", "items": {"type": "integer", "format": "int64"}, "description": "These columns may become keys by `auto`."}
