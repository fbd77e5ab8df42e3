-- The values of ALTER SYSTEM that the leader has last seen on a compute node, for a successor that it cannot ask. Without secrets.
CREATE TABLE kluster_compute_variables (
  comp_id int unsigned NOT NULL PRIMARY KEY,
  -- Pairs of a name and a value; the value is null if it may be a secret.
  variables json NOT NULL,
  FOREIGN KEY (comp_id) REFERENCES comp_nodes (id) ON DELETE CASCADE
)
