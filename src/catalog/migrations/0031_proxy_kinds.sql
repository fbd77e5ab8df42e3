-- A compute node can have a proxy of each kind beside it. Existing clients expect only proxies for MySQL in
-- `proxysql_nodes`, so the others have a table of their own.
ALTER TABLE proxysql_nodes
  ADD COLUMN kind varchar(16) CHARACTER SET ascii NOT NULL DEFAULT 'proxy',
  ADD UNIQUE KEY comp_node_kind (comp_node_id, kind),
  DROP KEY comp_node_id
-- next
CREATE TABLE kluster_poolers (
  kind varchar(16) CHARACTER SET ascii NOT NULL,
  db_cluster_id int unsigned NOT NULL,
  comp_node_id int unsigned NOT NULL,
  svr_node_id int unsigned NOT NULL,
  instance_id varchar(63) CHARACTER SET ascii NOT NULL,
  hostaddr varchar(8192) CHARACTER SET ascii NOT NULL,
  port smallint unsigned NOT NULL,
  status enum('creating', 'inactive', 'active', 'deleted', 'manual_stop') NOT NULL,
  PRIMARY KEY (comp_node_id, kind),
  CONSTRAINT kluster_poolers_comp_node FOREIGN KEY (comp_node_id) REFERENCES comp_nodes (id) ON DELETE CASCADE
)
