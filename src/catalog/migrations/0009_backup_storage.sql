-- A directory of the machines, or mounted there.
ALTER TABLE backup_storage
  MODIFY stype enum('HDFS', 'S3', 'EBS', 'CEPH', 'OTHER', 'SSH', 'LOCAL') NOT NULL
-- next
-- Address and account of a place for backups, sealed with the catalog's key: consoles read backup_storage.
CREATE TABLE kluster_backup_storage (
  storage_id int unsigned NOT NULL PRIMARY KEY,
  sealed_address text CHARACTER SET ascii NOT NULL,
  CONSTRAINT kluster_backup_storage_of FOREIGN KEY (storage_id) REFERENCES backup_storage (id) ON DELETE CASCADE
)
