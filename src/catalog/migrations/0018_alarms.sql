-- The problem that an alarm is about, while it lasts: nothing has two open alarms.
ALTER TABLE cluster_alarm_info
  ADD COLUMN open_problem varchar(200) NULL,
  ADD UNIQUE KEY open_problem (open_problem)
-- next
-- What existing consoles write when somebody sets up alarms.
ALTER TABLE cluster_alarm_user
  ADD COLUMN uid int NULL,
  ADD COLUMN alarm_type varchar(128) NULL,
  ADD COLUMN alarm_to_user varchar(255) NULL,
  ADD COLUMN status tinyint NULL,
  ADD COLUMN delete_at int unsigned NULL
