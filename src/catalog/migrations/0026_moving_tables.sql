-- The tables that unfinished jobs are moving to another shard. Compute nodes refuse to change their definitions. This follows
-- from the state of the job, so nothing has to be released when the job ends, however it ends. split_shard has its tables in
-- `move` (src/missions/split-shard/prepared.ts).
CREATE SQL SECURITY DEFINER VIEW kluster_moving_tables AS
  SELECT job.job_id,
         moving.table_database COLLATE utf8mb4_0900_bin AS table_database,
         moving.table_name COLLATE utf8mb4_0900_bin AS table_name
    FROM kluster_jobs AS job
    LEFT JOIN table_move_jobs AS move ON move.id = job.job_id
    JOIN JSON_TABLE(job.prepared, '$' COLUMNS (
           cluster_id INT UNSIGNED PATH '$.clusterId',
           NESTED PATH '$**.tables[*]' COLUMNS (
             table_database VARCHAR(64) PATH '$.database',
             table_name VARCHAR(64) PATH '$.table'))) AS moving
   WHERE job.phase IN ('queued', 'forward', 'undoing')
     AND job.job_type IN ('expand_cluster', 'move_back', 'split_shard')
     AND move.when_ended IS NULL AND COALESCE(move.stage, '') <> 'rerouted'
     AND moving.cluster_id = CAST(SUBSTRING_INDEX(SUBSTRING_INDEX(USER(), '@', 1), 'kluster_compute_', -1) AS UNSIGNED)
