-- SPDX-License-Identifier: Apache-2.0
-- Spark's statements for test_comparison.py, which describes the form of this file.

-- Databases
CREATE DATABASE shop COMMENT 'Läden' WITH DBPROPERTIES ('team' = 'sales');
CREATE DATABASE IF NOT EXISTS shop;
! CREATE DATABASE shop;
CREATE DATABASE placed LOCATION '{root}/elsewhere';
ALTER DATABASE shop SET DBPROPERTIES ('tier' = 'gold');
DESCRIBE DATABASE EXTENDED shop;
DESCRIBE DATABASE placed;
SHOW DATABASES;
SHOW DATABASES LIKE 'sh*';
! USE missing;
USE shop;

-- A table without partitions
CREATE TABLE plain (Id BIGINT COMMENT 'Schlüssel', name STRING, price DECIMAL(9, 2))
    USING parquet COMMENT 'goods' TBLPROPERTIES ('team' = 'sales');
! CREATE TABLE plain (id INT) USING parquet;
INSERT INTO plain VALUES (1, 'a', 1.5), (2, NULL, 2.5);
SELECT * FROM plain;
INSERT OVERWRITE plain VALUES (3, 'c', 3.5), (4, 'd', NULL);
SELECT * FROM plain;
ALTER TABLE plain ADD COLUMNS (tags ARRAY<STRING>);
ALTER TABLE plain ALTER COLUMN name COMMENT 'as printed';
ALTER TABLE plain SET TBLPROPERTIES ('tier' = 'gold');
ALTER TABLE plain UNSET TBLPROPERTIES ('team');
SHOW TBLPROPERTIES plain;
ANALYZE TABLE plain COMPUTE STATISTICS FOR COLUMNS Id, name;
DESCRIBE EXTENDED plain;
DESCRIBE EXTENDED plain Id;
SHOW CREATE TABLE plain;
CREATE TABLE similar LIKE plain;
SHOW COLUMNS IN similar;
! ALTER TABLE plain RENAME TO similar;
ALTER TABLE plain RENAME TO goods;
SELECT * FROM goods;
! SELECT * FROM plain;

-- Partitions
CREATE TABLE sales (id BIGINT) PARTITIONED BY (y INT, c STRING) STORED AS PARQUET;
INSERT INTO sales PARTITION (y = 2024, c = 'a b') VALUES (1);
INSERT INTO sales VALUES (2, 2025, 'x/y'), (3, 2025, NULL), (4, 2026, 'z');
SHOW PARTITIONS sales;
SHOW PARTITIONS sales PARTITION (y = 2025);
SELECT * FROM sales WHERE y > 2024 AND c IN ('x/y', 'z');
SELECT * FROM sales WHERE c LIKE 'a%' OR y = 2026;
SELECT * FROM sales WHERE c IS NULL;
INSERT OVERWRITE sales PARTITION (y = 2024, c = 'a b') VALUES (5);
INSERT OVERWRITE sales PARTITION (y, c) VALUES (6, 2026, 'z');
SELECT * FROM sales;
ALTER TABLE sales ADD PARTITION (y = 2027, c = 'new');
! ALTER TABLE sales ADD PARTITION (y = 2027, c = 'new');
ALTER TABLE sales ADD IF NOT EXISTS PARTITION (y = 2027, c = 'new') PARTITION (y = 2028, c = 'n');
ALTER TABLE sales PARTITION (y = 2026, c = 'z') RENAME TO PARTITION (y = 2026, c = 'moved');
ALTER TABLE sales DROP PARTITION (y = 2027);
! ALTER TABLE sales DROP PARTITION (y = 1999);
ANALYZE TABLE sales PARTITION (y = 2024, c = 'a b') COMPUTE STATISTICS;
DESCRIBE EXTENDED sales PARTITION (y = 2024, c = 'a b');
TRUNCATE TABLE sales PARTITION (y = 2024);
ALTER TABLE sales RENAME TO sold;
SHOW PARTITIONS sold;
SELECT * FROM sold;
DESCRIBE EXTENDED sold;

-- External tables keep their files, and managed tables do not.
CREATE TABLE outside (id BIGINT, day DATE) USING parquet PARTITIONED BY (day)
    LOCATION '{root}/outside';
INSERT INTO outside VALUES (1, DATE '2025-01-01'), (2, DATE '2025-02-01');
DROP TABLE outside;
CREATE EXTERNAL TABLE again (id BIGINT) PARTITIONED BY (day DATE) STORED AS PARQUET
    LOCATION '{root}/outside';
SELECT * FROM again;
MSCK REPAIR TABLE again;
SELECT * FROM again WHERE day >= DATE '2025-01-15';
ALTER TABLE again ADD PARTITION (day = '2025-03-01') LOCATION '{root}/outside/day=2025-01-01';
ALTER TABLE again PARTITION (day = '2025-03-01') SET LOCATION '{root}/outside/day=2025-02-01';
SELECT * FROM again;
CREATE TABLE lines (id INT, name STRING) ROW FORMAT DELIMITED FIELDS TERMINATED BY ',';
INSERT INTO lines VALUES (1, 'a');
ALTER TABLE lines SET SERDEPROPERTIES ('field.delim' = ';');
SELECT * FROM lines;
DROP TABLE lines;
CREATE TABLE lines (id INT, name STRING) STORED AS ORC;
SELECT * FROM lines;
INSERT INTO lines VALUES (2, 'b');
SELECT * FROM lines;
TRUNCATE TABLE lines;
SELECT count(*) FROM lines;
CREATE TABLE placed.buckets USING parquet CLUSTERED BY (id) INTO 2 BUCKETS AS SELECT id FROM goods;
DESCRIBE EXTENDED placed.buckets;

-- Views and functions
CREATE VIEW dear (id COMMENT 'key') AS SELECT id FROM goods WHERE price > 3;
SELECT * FROM dear;
ALTER VIEW dear AS SELECT id, name FROM goods;
CREATE OR REPLACE VIEW dear AS SELECT name FROM goods;
ALTER VIEW dear RENAME TO names;
SELECT * FROM names;
SHOW CREATE TABLE names;
SHOW VIEWS;
SHOW TABLES;
SHOW TABLES LIKE 's*|goods';
DROP VIEW names;
CREATE FUNCTION loud AS 'org.apache.hadoop.hive.ql.udf.generic.GenericUDFUpper';
! CREATE FUNCTION loud AS 'org.apache.hadoop.hive.ql.udf.generic.GenericUDFUpper';
SELECT loud(name) FROM goods;
CREATE OR REPLACE FUNCTION loud AS 'org.apache.hadoop.hive.ql.udf.generic.GenericUDFLower';
DESCRIBE FUNCTION loud;
SHOW USER FUNCTIONS;
DROP FUNCTION loud;
! DROP FUNCTION loud;

-- Iceberg tables
CREATE TABLE hms.shop.events (id BIGINT, kind STRING) USING iceberg PARTITIONED BY (kind);
INSERT INTO hms.shop.events VALUES (1, 'a'), (2, 'b');
ALTER TABLE hms.shop.events ADD COLUMN amount INT;
INSERT OVERWRITE hms.shop.events PARTITION (kind = 'a') VALUES (3, 30);
DELETE FROM hms.shop.events WHERE kind = 'b';
ALTER TABLE hms.shop.events RENAME TO shop.happened;
SELECT * FROM hms.shop.happened;
SELECT operation FROM hms.shop.happened.snapshots;
DESCRIBE EXTENDED hms.shop.happened;
CREATE VIEW hms.shop.latest AS SELECT max(id) AS id FROM hms.shop.happened;
SELECT * FROM hms.shop.latest;
SHOW VIEWS IN hms.shop;
SHOW TABLES IN hms.shop;
DROP VIEW hms.shop.latest;

-- dbt builds a table under another name and swaps it in, night after night.
CREATE TABLE daily USING parquet AS SELECT 0 AS night;
CREATE TABLE hms.shop.nightly USING iceberg AS SELECT 0 AS night;
CREATE TABLE daily__dbt_tmp USING parquet AS SELECT {night} AS night;
ALTER TABLE daily RENAME TO daily__dbt_backup;
ALTER TABLE daily__dbt_tmp RENAME TO daily;
SELECT {night}, night FROM daily__dbt_backup;
DROP TABLE daily__dbt_backup;
SELECT {night}, night FROM daily;
CREATE TABLE hms.shop.nightly__dbt_tmp USING iceberg AS SELECT {night} AS night;
ALTER TABLE hms.shop.nightly RENAME TO shop.nightly__dbt_backup;
ALTER TABLE hms.shop.nightly__dbt_tmp RENAME TO shop.nightly;
SELECT {night}, night FROM hms.shop.nightly__dbt_backup;
DROP TABLE hms.shop.nightly__dbt_backup PURGE;
SELECT {night}, night FROM hms.shop.nightly;

-- Iceberg's procedures make Iceberg tables of a managed and of an external table.
-- They need Iceberg's session catalog, which would keep the files of the tables dropped above.
SET spark.sql.catalog.spark_catalog = org.apache.iceberg.spark.SparkSessionCatalog;
CREATE TABLE inner_one USING parquet AS SELECT 1L AS id;
CALL spark_catalog.system.migrate('shop.inner_one');
INSERT INTO inner_one VALUES (2);
SELECT * FROM hms.shop.inner_one;
CREATE TABLE outer_one USING parquet PARTITIONED BY (c) LOCATION '{root}/outer_one'
    AS SELECT 1L AS id, 'a' AS c;
CALL spark_catalog.system.snapshot('shop.outer_one', 'shop.trial');
SELECT * FROM hms.shop.trial;
CALL spark_catalog.system.migrate('shop.outer_one');
INSERT INTO outer_one VALUES (2, 'b');
DROP TABLE outer_one_backup_;
SELECT * FROM hms.shop.outer_one;
RESET spark.sql.catalog.spark_catalog;
SHOW TABLES;

-- Drops
DROP TABLE IF EXISTS missing;
! DROP TABLE missing;
DROP TABLE goods PURGE;
USE default;
! DROP DATABASE shop;
DROP TABLE placed.buckets;
DROP DATABASE placed;
DROP DATABASE shop CASCADE;
SHOW DATABASES;
