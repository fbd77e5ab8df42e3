-- What happened in the installation, in order, for people who look at it; written by the leader alone, kept for some weeks.
CREATE TABLE kluster_events (
  sequence BIGINT UNSIGNED NOT NULL PRIMARY KEY,
  at DATETIME(3) NOT NULL,
  cluster_id INT NULL COMMENT '-1: the metadata cluster',
  event LONGTEXT NOT NULL COMMENT 'JSON',
  KEY at (at),
  KEY cluster (cluster_id, sequence)
) ENGINE = InnoDB DEFAULT CHARSET = utf8mb4
