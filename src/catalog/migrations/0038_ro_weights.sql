-- For UPDATE pg_shard_node SET ro_weight on compute nodes.
CREATE SQL SECURITY DEFINER VIEW kluster_ro_weights AS
  SELECT id AS node_id, ro_weight FROM shard_nodes
   WHERE db_cluster_id = CAST(SUBSTRING_INDEX(SUBSTRING_INDEX(USER(), '@', 1), 'kluster_compute_', -1) AS UNSIGNED)
-- next
-- `weights` is an object whose keys are ids of nodes. A procedure, because compute nodes must not set the generation themselves.
CREATE PROCEDURE kluster_set_ro_weights(weights json)
MODIFIES SQL DATA
SQL SECURITY DEFINER
BEGIN
  DECLARE own_cluster int unsigned
    DEFAULT CAST(SUBSTRING_INDEX(SUBSTRING_INDEX(USER(), '@', 1), 'kluster_compute_', -1) AS UNSIGNED);
  DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN ROLLBACK; RESIGNAL; END;
  START TRANSACTION;
  UPDATE shard_nodes SET ro_weight = CAST(JSON_EXTRACT(weights, CONCAT('$."', id, '"')) AS SIGNED)
   WHERE db_cluster_id = own_cluster AND JSON_CONTAINS_PATH(weights, 'one', CONCAT('$."', id, '"'));
  UPDATE kluster_topology SET generation = generation + 1 WHERE cluster_id = own_cluster;
  COMMIT;
END
