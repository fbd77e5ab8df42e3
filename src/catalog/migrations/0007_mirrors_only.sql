-- Shards that are being added or removed: they have mirrored tables only, and compute nodes place no others there.
CREATE TABLE kluster_mirrors_only (
  shard_id int unsigned NOT NULL PRIMARY KEY,
  CONSTRAINT kluster_mirrors_only_shard FOREIGN KEY (shard_id) REFERENCES shards (id) ON DELETE CASCADE
)
