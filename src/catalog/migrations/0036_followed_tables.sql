-- Compute nodes also see the tables whose changes are copied from the binary log, although they may run DDL on them: those that are
-- being repartitioned, and those that can still be moved back. TRUNCATE must delete their rows. These tables have their whole name
-- in table_name and no table_database, so that no version of a compute node takes them for moving ones.
CREATE OR REPLACE SQL SECURITY DEFINER VIEW kluster_moving_tables AS
  SELECT job_id, table_database, table_name
    FROM (SELECT cluster_id, job_id, table_database, table_name FROM kluster_all_moving_tables
          UNION ALL
          SELECT way.cluster_id, way.job_id, NULL, CONCAT(moved.db, '.', moved.name) COLLATE utf8mb4_0900_bin
            FROM cluster_scheduler_jobs AS way
            JOIN JSON_TABLE(way.job_info, '$.move.tables[*]' COLUMNS (
                   db VARCHAR(64) PATH '$.database', name VARCHAR(64) PATH '$.table')) AS moved
           WHERE way.job_type = 'end_way_back' AND way.status IN ('not_started', 'ongoing')
          UNION ALL
          SELECT source.cluster_id, job.job_id, NULL,
                 CONCAT(source.db, '_$$_', source.nspname, '.', source.name) COLLATE utf8mb4_0900_bin
            FROM kluster_jobs AS job
            JOIN JSON_TABLE(job.prepared, '$' COLUMNS (
                   cluster_id INT UNSIGNED PATH '$.from.cluster',
                   db VARCHAR(64) PATH '$.from.database',
                   NESTED PATH '$.tables[*].from' COLUMNS (
                     nspname VARCHAR(64) PATH '$.schema', name VARCHAR(64) PATH '$.name'))) AS source
           WHERE job.phase IN ('queued', 'forward', 'undoing') AND job.job_type = 'repartition_tables') AS tables
   WHERE cluster_id = CAST(SUBSTRING_INDEX(SUBSTRING_INDEX(USER(), '@', 1), 'kluster_compute_', -1) AS UNSIGNED)
