-- Whole backups of clusters. They outlive their clusters, so what a restore must know of one stands here.
CREATE TABLE kluster_backups (
  job_id bigint unsigned NOT NULL PRIMARY KEY,
  cluster_id int unsigned NOT NULL,
  cluster_name varchar(128) NOT NULL,
  storage varchar(256) NOT NULL,
  -- Everything that any of the images has was committed before.
  taken_at timestamp(6) NOT NULL,
  images json NOT NULL,
  KEY cluster_taken (cluster_id, taken_at)
)
