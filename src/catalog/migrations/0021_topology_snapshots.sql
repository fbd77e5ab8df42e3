-- States of the installation. With the events after one, the state at any later moment is known.
CREATE TABLE kluster_topology_snapshots (
  at DATETIME(3) NOT NULL PRIMARY KEY,
  topology LONGBLOB NOT NULL COMMENT 'JSON, as COMPRESS() makes it'
) ENGINE = InnoDB DEFAULT CHARSET = utf8mb4
