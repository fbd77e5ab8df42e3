/** Part of the catalogue: errors of monitoring. */
export const monitoringErrors = {
  alarm_not_sent: {
    code: 70406,
    status: 502,
    meaning: 'A message about an alarm could not be sent.',
    hint: 'Check the address in set_alarm_target. The message names the server and its answer.',
  },
  prometheus_targets: {
    code: 70402,
    status: 500,
    meaning: 'The list of targets for Prometheus cannot be written.',
    hint: 'Check the directory in the message, or let Prometheus read the list from the manager (docs/tasks/monitoring.md).',
  },
  postgres_exporter: {
    code: 70404,
    status: 502,
    meaning: 'The metrics of a compute node are not served.',
    hint: 'Read the reason in the message. Another program may have taken the port.',
  },
  mysqld_exporter: {
    code: 70405,
    status: 502,
    meaning: 'The metrics of a storage node are not served.',
    hint: 'Read the reason in the message. Another program may have taken the port.',
  },
} as const;
