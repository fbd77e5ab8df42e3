-- Where the compute nodes of a cluster share the statistics of tables (compute/src/definitions/statistics). They can be made again,
-- so no backup has them.
CREATE TABLE kluster_all_table_counts (
  cluster_id int unsigned NOT NULL,
  -- Of the schema and the name of the table. The row 0 counts the publications of statistics in its database.
  name_hash bigint unsigned NOT NULL,
  db_name varbinary(63) NOT NULL,
  -- The rows that were changed since the last sample.
  counted bigint NOT NULL,
  PRIMARY KEY (cluster_id, name_hash, db_name)
)
-- next
CREATE TABLE kluster_all_statistics (
  cluster_id int unsigned NOT NULL,
  name_hash bigint unsigned NOT NULL,
  db_name varbinary(63) NOT NULL,
  version bigint unsigned NOT NULL,
  -- Encrypted, because it has values of rows.
  content mediumblob NOT NULL,
  PRIMARY KEY (cluster_id, name_hash, db_name)
)
-- next
CREATE SQL SECURITY DEFINER VIEW kluster_table_counts AS
  SELECT * FROM kluster_all_table_counts
   WHERE cluster_id = CAST(SUBSTRING_INDEX(SUBSTRING_INDEX(USER(), '@', 1), 'kluster_compute_', -1) AS UNSIGNED)
  WITH CHECK OPTION
-- next
CREATE SQL SECURITY DEFINER VIEW kluster_statistics AS
  SELECT * FROM kluster_all_statistics
   WHERE cluster_id = CAST(SUBSTRING_INDEX(SUBSTRING_INDEX(USER(), '@', 1), 'kluster_compute_', -1) AS UNSIGNED)
  WITH CHECK OPTION
