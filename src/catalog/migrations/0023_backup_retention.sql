-- How long backups are kept, for clusters that differ from the default. Kept after a cluster is deleted, like its backups.
CREATE TABLE kluster_backup_retentions (
  cluster_id int unsigned NOT NULL PRIMARY KEY,
  days smallint unsigned NOT NULL,
  images smallint unsigned NOT NULL
)
