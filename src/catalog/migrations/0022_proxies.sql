-- Each proxy stands beside a compute node, and goes with it.
ALTER TABLE proxysql_nodes
  ADD COLUMN comp_node_id int unsigned NULL,
  ADD COLUMN instance_id varchar(63) CHARACTER SET ascii NULL,
  ADD UNIQUE KEY comp_node_id (comp_node_id),
  ADD CONSTRAINT proxysql_nodes_comp_node FOREIGN KEY (comp_node_id) REFERENCES comp_nodes (id) ON DELETE CASCADE
