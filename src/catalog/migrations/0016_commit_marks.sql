-- One row for each transaction of the manager while the metadata server has replicas: was the one committed whose answer was lost?
CREATE TABLE kluster_commit_marks (
  mark char(36) CHARACTER SET ascii NOT NULL PRIMARY KEY,
  made_at timestamp NOT NULL DEFAULT CURRENT_TIMESTAMP,
  KEY made_at (made_at)
)
