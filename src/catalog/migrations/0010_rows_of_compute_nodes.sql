-- What compute nodes keep of definitions and sequences, for all clusters: so far the first compute node made these tables.
CREATE TABLE IF NOT EXISTS kluster_ddl_intents (
  id bigint unsigned NOT NULL AUTO_INCREMENT PRIMARY KEY,
  cluster_id int unsigned NOT NULL,
  comp_id int unsigned NOT NULL,
  token bigint unsigned NOT NULL,
  shard_id int unsigned NOT NULL,
  take_back mediumtext NULL,
  guard_database varchar(64) NULL,
  guard_table varchar(64) NULL,
  mark varchar(128) NULL,
  at_commit mediumtext NULL,
  when_made timestamp NOT NULL DEFAULT CURRENT_TIMESTAMP,
  KEY cluster_id (cluster_id)
)
-- next
CREATE TABLE IF NOT EXISTS kluster_ddl_progress (
  cluster_id int unsigned NOT NULL,
  comp_id int unsigned NOT NULL,
  op_id bigint unsigned NOT NULL,
  seen timestamp(3) NOT NULL DEFAULT CURRENT_TIMESTAMP(3),
  PRIMARY KEY (cluster_id, comp_id)
)
-- next
CREATE TABLE IF NOT EXISTS kluster_shared_sequences (
  cluster_id int unsigned NOT NULL,
  id varchar(255) NOT NULL,
  next_value bigint NOT NULL,
  exhausted tinyint NOT NULL DEFAULT 0,
  PRIMARY KEY (cluster_id, id)
) CHARACTER SET utf8mb4 COLLATE utf8mb4_0900_bin
-- next
-- From here on a compute node finds views by these names, with the rows of its own cluster, which the name of its account tells
-- (compute-access.ts). Libraries of every version work with them. A view can be made only while its table is there; hence
-- the empty ones, whose places the real ones then take at once.
CREATE TABLE kluster_all_ddl_intents LIKE kluster_ddl_intents
-- next
CREATE TABLE kluster_all_ddl_progress LIKE kluster_ddl_progress
-- next
CREATE TABLE kluster_all_shared_sequences LIKE kluster_shared_sequences
-- next
CREATE SQL SECURITY DEFINER VIEW kluster_own_ddl_intents AS
  SELECT * FROM kluster_all_ddl_intents
   WHERE cluster_id = CAST(SUBSTRING_INDEX(SUBSTRING_INDEX(USER(), '@', 1), 'kluster_compute_', -1) AS UNSIGNED)
  WITH CHECK OPTION
-- next
CREATE SQL SECURITY DEFINER VIEW kluster_own_ddl_progress AS
  SELECT * FROM kluster_all_ddl_progress
   WHERE cluster_id = CAST(SUBSTRING_INDEX(SUBSTRING_INDEX(USER(), '@', 1), 'kluster_compute_', -1) AS UNSIGNED)
  WITH CHECK OPTION
-- next
CREATE SQL SECURITY DEFINER VIEW kluster_own_shared_sequences AS
  SELECT * FROM kluster_all_shared_sequences
   WHERE cluster_id = CAST(SUBSTRING_INDEX(SUBSTRING_INDEX(USER(), '@', 1), 'kluster_compute_', -1) AS UNSIGNED)
  WITH CHECK OPTION
-- next
DROP TABLE IF EXISTS kluster_all_ddl_intents, kluster_all_ddl_progress, kluster_all_shared_sequences
-- next
RENAME TABLE kluster_ddl_intents TO kluster_all_ddl_intents, kluster_own_ddl_intents TO kluster_ddl_intents,
  kluster_ddl_progress TO kluster_all_ddl_progress, kluster_own_ddl_progress TO kluster_ddl_progress,
  kluster_shared_sequences TO kluster_all_shared_sequences, kluster_own_shared_sequences TO kluster_shared_sequences
