-- Machines that are out of service, so that they get no new nodes (docs/internals/machines.md).
CREATE TABLE kluster_machine_absences (
  hostaddr varchar(255) CHARACTER SET ascii NOT NULL PRIMARY KEY,
  reason enum('draining', 'drained', 'replacing') NOT NULL,
  -- In ms since 1970. Until then the machine raises no alarms.
  quiet_until bigint unsigned NOT NULL,
  -- The ids of the instances that its return starts.
  stopped json NOT NULL
)
-- next
-- One row, if the manager replaces dead machines.
CREATE TABLE kluster_healing (
  id tinyint unsigned NOT NULL PRIMARY KEY,
  after_seconds int unsigned NOT NULL,
  at_once int unsigned NOT NULL,
  -- In MiB/s; 0: none.
  pv_limit int unsigned NOT NULL
)
