-- Storage nodes with the default buffer pool of 512 MiB were counted with one of 128 MiB.
UPDATE kluster_instances instance JOIN shard_nodes node ON node.id = instance.shard_node_id
   SET instance.memory_mb = 962
 WHERE instance.memory_mb = 578 AND node.innodb_buffer_pool_MB = 0
