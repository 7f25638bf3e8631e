-- SPDX-License-Identifier: Apache-2.0
-- Flink's statements for test_comparison.py, which describes the form of this file.

-- Databases
CREATE CATALOG hive WITH ('type' = 'hive', 'hive-conf-dir' = '.');
USE CATALOG hive;
CREATE DATABASE shop COMMENT 'Läden' WITH ('team' = 'sales');
CREATE DATABASE IF NOT EXISTS shop;
! CREATE DATABASE shop;
ALTER DATABASE shop SET ('tier' = 'gold');
SHOW DATABASES;
! USE missing;
USE shop;

-- Flink's own tables, of which the Metastore keeps only parameters
CREATE TABLE numbers (n BIGINT NOT NULL, seen TIMESTAMP(3), twice AS n * 2,
    WATERMARK FOR seen AS seen, PRIMARY KEY (n) NOT ENFORCED) COMMENT 'counted'
    WITH ('connector' = 'datagen', 'fields.n.kind' = 'sequence', 'fields.n.start' = '1',
    'fields.n.end' = '3', 'number-of-rows' = '3');
DESCRIBE numbers;
ALTER TABLE numbers SET ('rows-per-second' = '1000');
ALTER TABLE numbers ADD note STRING;
ALTER TABLE numbers RENAME TO counted;
SHOW CREATE TABLE counted;

-- A Hive table without partitions
CREATE TABLE plain (id BIGINT, name STRING, price DECIMAL(9, 2)) COMMENT 'goods'
    WITH ('connector' = 'hive');
! CREATE TABLE plain (id INT) WITH ('connector' = 'hive');
DESCRIBE plain;
INSERT INTO plain SELECT n, 'a', 1.5 FROM counted;
SELECT * FROM plain;
INSERT OVERWRITE plain VALUES (4, 'd', 4.5), (5, 'e', 0.5);
ALTER TABLE plain SET ('tier' = 'gold');
ANALYZE TABLE plain COMPUTE STATISTICS FOR ALL COLUMNS;
! ALTER TABLE plain RENAME TO counted;
ALTER TABLE plain RENAME TO goods;
SELECT * FROM goods;
! SELECT * FROM plain;
-- Flink's connector for Hive cannot truncate.
! TRUNCATE TABLE goods;
CREATE TABLE ids (id INT PRIMARY KEY NOT ENFORCED) WITH ('connector' = 'hive');
DESCRIBE ids;
DROP TABLE IF EXISTS ids;
-- Flink infers NOT NULL for this column.
CREATE TABLE constants WITH ('connector' = 'hive') AS SELECT 1 AS id;
DROP TABLE IF EXISTS constants;

-- Partitions
CREATE TABLE sales (id BIGINT, y INT, c STRING) PARTITIONED BY (y, c)
    WITH ('connector' = 'hive', 'hive.storage.file-format' = 'parquet');
INSERT INTO sales PARTITION (y = 2024, c = 'a b') VALUES (1);
INSERT INTO sales VALUES (2, 2025, 'x/y'), (3, 2025, CAST(NULL AS STRING)), (4, 2026, 'z');
SHOW PARTITIONS sales;
SHOW PARTITIONS sales PARTITION (y = 2025);
SELECT * FROM sales WHERE y > 2024 AND c IN ('x/y', 'z');
INSERT OVERWRITE sales PARTITION (y = 2024, c = 'a b') VALUES (5);
ALTER TABLE sales ADD PARTITION (y = 2027, c = 'new');
! ALTER TABLE sales ADD PARTITION (y = 2027, c = 'new');
ALTER TABLE sales DROP PARTITION (y = 2026, c = 'z');
! ALTER TABLE sales DROP PARTITION (y = 1999, c = 'z');
ALTER TABLE sales RENAME TO sold;
SHOW PARTITIONS sold;
SELECT * FROM sold;
-- Flink cannot analyze a partition whose key is a string.
CREATE TABLE years (id BIGINT, y INT) PARTITIONED BY (y) WITH ('connector' = 'hive');
INSERT INTO years VALUES (1, 2024);
ANALYZE TABLE years PARTITION (y = 2024) COMPUTE STATISTICS FOR COLUMNS id;

-- Views and functions
CREATE VIEW dear AS SELECT id, name FROM goods WHERE price > 3;
SELECT name FROM dear;
ALTER VIEW dear RENAME TO names;
SHOW VIEWS;
SHOW TABLES;
CREATE FUNCTION loud AS 'org.apache.hadoop.hive.ql.udf.generic.GenericUDFLower';
! CREATE FUNCTION loud AS 'org.apache.hadoop.hive.ql.udf.generic.GenericUDFLower';
ALTER FUNCTION loud AS 'org.apache.hadoop.hive.ql.udf.generic.GenericUDFUpper';
SHOW USER FUNCTIONS;
SELECT id, loud(name) FROM goods;
DROP FUNCTION loud;
! DROP FUNCTION loud;
ALTER VIEW names AS SELECT id, name FROM goods;
DROP VIEW names;

-- Iceberg tables
CREATE CATALOG hms WITH ('type' = 'iceberg', 'catalog-type' = 'hive', 'hive-conf-dir' = '.',
    'cache-enabled' = 'false');
CREATE TABLE hms.shop.events (id BIGINT, kind STRING) PARTITIONED BY (kind);
INSERT INTO hms.shop.events VALUES (1, 'a'), (2, 'b');
INSERT OVERWRITE hms.shop.events VALUES (3, 'a');
ALTER TABLE hms.shop.events ADD amount INT;
ALTER TABLE hms.shop.events RENAME TO happened;
DESCRIBE hms.shop.happened;
SELECT * FROM hms.shop.happened;
SHOW TABLES IN hms.shop;

-- A job builds a table under another name and swaps it in, night after night.
CREATE TABLE daily (night INT) WITH ('connector' = 'hive');
INSERT INTO daily VALUES (0);
CREATE TABLE hms.shop.nightly (night INT);
CREATE TABLE daily__dbt_tmp WITH ('connector' = 'hive') AS SELECT night + 1 AS night FROM daily
    WHERE night < {night};
ALTER TABLE daily RENAME TO daily__dbt_backup;
ALTER TABLE daily__dbt_tmp RENAME TO daily;
DROP TABLE daily__dbt_backup;
CREATE TABLE hms.shop.nightly__dbt_tmp AS SELECT {night} AS night;
ALTER TABLE hms.shop.nightly RENAME TO nightly__dbt_backup;
ALTER TABLE hms.shop.nightly__dbt_tmp RENAME TO nightly;
DROP TABLE hms.shop.nightly__dbt_backup;
SELECT {night}, night FROM daily UNION ALL SELECT {night}, night FROM hms.shop.nightly;

-- Drops
DROP TABLE IF EXISTS missing;
! DROP TABLE missing;
DROP TABLE goods;
SHOW TABLES;
USE `default`;
! DROP DATABASE shop;
DROP DATABASE shop CASCADE;
SHOW DATABASES;
