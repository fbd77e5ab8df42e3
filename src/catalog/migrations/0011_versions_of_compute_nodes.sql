-- The version of the extension that a compute node runs; NULL before 1.1. That version takes one lock for the definitions of all clusters, later
-- ones a lock for each cluster, and the other one too while the cluster has older compute nodes.
ALTER TABLE kluster_all_ddl_progress ADD COLUMN extension_version varchar(16) CHARACTER SET ascii NULL
-- next
DELETE FROM kluster_all_ddl_progress WHERE comp_id NOT IN (SELECT id FROM comp_nodes)
-- next
CREATE OR REPLACE SQL SECURITY DEFINER VIEW kluster_ddl_progress AS
  SELECT * FROM kluster_all_ddl_progress
   WHERE cluster_id = CAST(SUBSTRING_INDEX(SUBSTRING_INDEX(USER(), '@', 1), 'kluster_compute_', -1) AS UNSIGNED)
  WITH CHECK OPTION
