-- Backups of one series share their folders, and are all encrypted or none. An imported cluster had another id where it was backed up.
ALTER TABLE kluster_backups
  ADD series varchar(32) CHARACTER SET ascii NOT NULL DEFAULT '',
  ADD is_encrypted tinyint unsigned NOT NULL DEFAULT 0,
  ADD nick_name varchar(256) NOT NULL DEFAULT '',
  ADD imported_id int unsigned NULL,
  ADD tried_at timestamp(6) NULL,
  ADD trial json NULL,
  DROP PRIMARY KEY,
  ADD PRIMARY KEY (job_id, cluster_id, taken_at)
-- next
-- What backups are encrypted with, sealed with the catalog's key.
CREATE TABLE kluster_backup_keys (
  cluster_id int unsigned NOT NULL PRIMARY KEY,
  is_used tinyint unsigned NOT NULL,
  sealed_key text CHARACTER SET ascii NOT NULL
)
