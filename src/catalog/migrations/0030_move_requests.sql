-- Tables whose owners want to move them with ALTER TABLE … SET (shard = …). The manager that leads starts the jobs, and compute
-- nodes wait for `state`.
CREATE TABLE kluster_all_move_requests (
  token bigint unsigned NOT NULL PRIMARY KEY,
  cluster_id int unsigned NOT NULL,
  source_shard int unsigned NOT NULL,
  target_shard int unsigned NOT NULL,
  -- As database.schema.table.
  table_name varchar(255) NOT NULL,
  user_name varchar(64) NOT NULL,
  job_id bigint unsigned NULL,
  state enum('asked', 'moving', 'done', 'failed') NOT NULL DEFAULT 'asked',
  -- Why it has failed.
  message text NOT NULL DEFAULT (''),
  asked_at timestamp(3) NOT NULL DEFAULT CURRENT_TIMESTAMP(3)
) CHARACTER SET utf8mb4 COLLATE utf8mb4_0900_bin
-- next
CREATE SQL SECURITY DEFINER VIEW kluster_move_requests AS
  SELECT * FROM kluster_all_move_requests
   WHERE cluster_id = CAST(SUBSTRING_INDEX(SUBSTRING_INDEX(USER(), '@', 1), 'kluster_compute_', -1) AS UNSIGNED)
  WITH CHECK OPTION
