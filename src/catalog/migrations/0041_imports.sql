-- Databases that are imported from another PostgreSQL, and those that were.
CREATE TABLE kluster_imports (
  -- That of the job import_database.
  id bigint unsigned NOT NULL PRIMARY KEY,
  cluster_id int unsigned NOT NULL,
  db_name varchar(64) NOT NULL,
  -- The names of the objects that the import makes begin with it.
  name varchar(64) NOT NULL,
  source_url text NOT NULL,
  -- With the password; NULL after the end.
  sealed_source mediumtext NULL,
  phase varchar(16) NOT NULL,
  -- Why it cannot continue.
  failure text NULL,
  failure_kind varchar(64) NULL,
  -- Whether the source may have objects with which it sends its changes.
  has_slot tinyint NOT NULL DEFAULT 1,
  is_activated tinyint NOT NULL DEFAULT 0,
  source_end enum('usual', 'open', 'lost') NOT NULL DEFAULT 'usual',
  is_cluster_lost tinyint NOT NULL DEFAULT 0,
  slot_limit_bytes bigint unsigned NOT NULL,
  bytes_per_second bigint unsigned NULL,
  comparison bigint unsigned NOT NULL DEFAULT 0,
  total_rows bigint unsigned NOT NULL,
  -- Of the newest operation.
  turn int unsigned NOT NULL DEFAULT 0,
  -- JSON: the operations that agents may have.
  workers text NOT NULL DEFAULT ('[]'),
  -- JSON: what the manager has seen last.
  work_seen text NULL,
  slot_seen text NULL,
  -- JSON: the last errors of the manager's watches.
  watch_errors text NOT NULL DEFAULT ('{}'),
  pause_ms int unsigned NULL,
  started_at timestamp(3) NOT NULL DEFAULT CURRENT_TIMESTAMP(3),
  compared_at timestamp(3) NULL,
  cut_over_at timestamp(3) NULL,
  returned_at timestamp(3) NULL,
  ended_at timestamp(3) NULL,
  KEY cluster_id (cluster_id)
) CHARACTER SET utf8mb4 COLLATE utf8mb4_0900_bin
-- next
-- A table of its own, because a plan can have megabytes, and the binary log repeats whole rows.
CREATE TABLE kluster_import_plans (
  id bigint unsigned NOT NULL PRIMARY KEY,
  plan longtext NOT NULL,
  FOREIGN KEY (id) REFERENCES kluster_imports (id) ON DELETE CASCADE
) CHARACTER SET utf8mb4 COLLATE utf8mb4_0900_bin
