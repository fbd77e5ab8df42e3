-- Where the compute nodes of a cluster meet for their locks (compute/src/cluster).
CREATE TABLE kluster_all_members (
  cluster_id int unsigned NOT NULL,
  comp_id int unsigned NOT NULL,
  -- It may have locks that only it knows.
  alone tinyint NOT NULL DEFAULT 0,
  seen timestamp(3) NOT NULL DEFAULT CURRENT_TIMESTAMP(3),
  -- The row has been renewed without a gap since then.
  since timestamp(3) NOT NULL DEFAULT CURRENT_TIMESTAMP(3),
  -- The others go on without it. All shards up to the id `fenced_shard` have its `fence`.
  excluded tinyint NOT NULL DEFAULT 0,
  fence bigint unsigned NOT NULL DEFAULT 0,
  fenced_shard int unsigned NOT NULL DEFAULT 0,
  PRIMARY KEY (cluster_id, comp_id)
)
-- next
CREATE TABLE kluster_all_lockers (
  cluster_id int unsigned NOT NULL,
  token bigint unsigned NOT NULL,
  comp_id int unsigned NOT NULL,
  pid int NOT NULL,
  db_name varchar(64) NOT NULL,
  defines tinyint NOT NULL,
  serial int NOT NULL,
  locks mediumtext NOT NULL,
  settled int NOT NULL,
  first_comp int unsigned NOT NULL,
  no_wait tinyint NOT NULL,
  after_entry bigint unsigned NOT NULL,
  abandoned tinyint NOT NULL DEFAULT 0,
  PRIMARY KEY (cluster_id, token)
) CHARACTER SET utf8mb4 COLLATE utf8mb4_0900_bin
-- next
CREATE TABLE kluster_all_lock_answers (
  cluster_id int unsigned NOT NULL,
  token bigint unsigned NOT NULL,
  comp_id int unsigned NOT NULL,
  serial int NOT NULL,
  `sqlstate` int NOT NULL,
  PRIMARY KEY (cluster_id, token, comp_id)
)
-- next
CREATE SQL SECURITY DEFINER VIEW kluster_lock_answers AS
  SELECT * FROM kluster_all_lock_answers
   WHERE cluster_id = CAST(SUBSTRING_INDEX(SUBSTRING_INDEX(USER(), '@', 1), 'kluster_compute_', -1) AS UNSIGNED)
  WITH CHECK OPTION
-- next
CREATE SQL SECURITY DEFINER VIEW kluster_lockers AS
  SELECT * FROM kluster_all_lockers
   WHERE cluster_id = CAST(SUBSTRING_INDEX(SUBSTRING_INDEX(USER(), '@', 1), 'kluster_compute_', -1) AS UNSIGNED)
  WITH CHECK OPTION
-- next
CREATE SQL SECURITY DEFINER VIEW kluster_members AS
  SELECT * FROM kluster_all_members
   WHERE cluster_id = CAST(SUBSTRING_INDEX(SUBSTRING_INDEX(USER(), '@', 1), 'kluster_compute_', -1) AS UNSIGNED)
  WITH CHECK OPTION
