-- Clusters that refuse writes: a standby, or a primary that gives up its role (docs/internals/standby.md).
CREATE TABLE kluster_closed_clusters (
  cluster_id int unsigned NOT NULL PRIMARY KEY,
  -- `nothing`: it was opened, but a shard may not know this yet. `queries` includes writes.
  refuses enum('nothing', 'writes', 'queries') NOT NULL,
  -- For the errors that applications get.
  reason text NOT NULL,
  hint text NOT NULL,
  CONSTRAINT kluster_closed_clusters_cluster FOREIGN KEY (cluster_id) REFERENCES db_clusters (id) ON DELETE CASCADE
)
-- next
CREATE SQL SECURITY DEFINER VIEW kluster_closure AS
  SELECT reason, hint FROM kluster_closed_clusters
   WHERE refuses <> 'nothing'
     AND cluster_id = CAST(SUBSTRING_INDEX(SUBSTRING_INDEX(USER(), '@', 1), 'kluster_compute_', -1) AS UNSIGNED)
