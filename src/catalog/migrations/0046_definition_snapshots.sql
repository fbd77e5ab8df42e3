-- Snapshots of the definitions, with which new compute nodes begin (docs/internals/definitions.md).
CREATE TABLE kluster_all_ddl_snapshots (
  cluster_id int unsigned NOT NULL,
  -- The last entry of the DDL log that the snapshot replaces.
  entry_id bigint unsigned NOT NULL,
  -- A row has consecutive items of one database. They count from 1 through the whole snapshot.
  last_item int unsigned NOT NULL,
  db_name varchar(64) CHARACTER SET utf8mb4 NOT NULL,
  -- A compute node that has applied a later entry cannot load it.
  begins_after bigint unsigned NOT NULL,
  -- Nor can one with earlier versions.
  postgres_major int unsigned NOT NULL,
  extension_minor int unsigned NOT NULL,
  -- COMPRESS() of a JSON array.
  items longblob NOT NULL,
  PRIMARY KEY (cluster_id, entry_id, last_item)
)
-- next
ALTER TABLE kluster_all_ddl_progress
  -- The entry that the node cannot apply, so that it keeps clients out; 0: none.
  ADD COLUMN stopped_at bigint unsigned NOT NULL DEFAULT 0,
  -- Statements with kluster.local_ddl since its start.
  ADD COLUMN local_changes int unsigned NOT NULL DEFAULT 0,
  -- From the manager: how its definitions differ from those of the cluster.
  ADD COLUMN difference text CHARACTER SET utf8mb4 NULL
-- next
CREATE OR REPLACE SQL SECURITY DEFINER VIEW kluster_ddl_progress AS
  SELECT * FROM kluster_all_ddl_progress
   WHERE cluster_id = CAST(SUBSTRING_INDEX(SUBSTRING_INDEX(USER(), '@', 1), 'kluster_compute_', -1) AS UNSIGNED)
  WITH CHECK OPTION
-- next
CREATE SQL SECURITY DEFINER VIEW kluster_ddl_snapshots AS
  SELECT * FROM kluster_all_ddl_snapshots
   WHERE cluster_id = CAST(SUBSTRING_INDEX(SUBSTRING_INDEX(USER(), '@', 1), 'kluster_compute_', -1) AS UNSIGNED)
