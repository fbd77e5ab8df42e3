-- Long DDL statements. Each writes its row once a second (compute/src/remote/statements/progress.c), and the manager that leads
-- starts a job change_table for it.
CREATE TABLE kluster_all_table_changes (
  token bigint unsigned NOT NULL PRIMARY KEY,
  cluster_id int unsigned NOT NULL,
  comp_id int unsigned NOT NULL,
  pid int NOT NULL,
  db_name varchar(64) NOT NULL,
  -- With its schema, as in SQL.
  table_name varchar(300) NOT NULL,
  user_name varchar(64) NOT NULL,
  -- Where the statement takes the orders of its job; NULL if it works alone.
  mailbox int unsigned NULL,
  state enum('running', 'done', 'failed') NOT NULL DEFAULT 'running',
  phase varchar(64) NOT NULL,
  rows_done bigint unsigned NOT NULL DEFAULT 0,
  rows_total bigint unsigned NOT NULL DEFAULT 0,
  started_at timestamp(3) NOT NULL,
  seen_at timestamp(3) NOT NULL DEFAULT CURRENT_TIMESTAMP(3),
  -- The manager writes these.
  job_id bigint unsigned NULL,
  is_cancelled tinyint NOT NULL DEFAULT 0,
  failure text NULL,
  KEY state (state)
) CHARACTER SET utf8mb4 COLLATE utf8mb4_0900_bin
-- next
CREATE SQL SECURITY DEFINER VIEW kluster_table_changes AS
  SELECT * FROM kluster_all_table_changes
   WHERE cluster_id = CAST(SUBSTRING_INDEX(SUBSTRING_INDEX(USER(), '@', 1), 'kluster_compute_', -1) AS UNSIGNED)
  WITH CHECK OPTION
