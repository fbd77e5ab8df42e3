/** Part of the catalogue: the errors of `kluster export` and `kluster apply`. */
export const fleetFileErrors = {
  fleet_changed: {
    code: 70001,
    status: 409,
    meaning: 'The clusters have changed since the preview of the file.',
    hint: 'Run `kluster apply` again, also in place of `kluster job retry`. It shows the new difference, and makes the remaining changes.',
  },
  variables_unreadable: {
    code: 70001,
    status: 503,
    meaning: 'Only the servers of a cluster know its variables, and they do not answer.',
    hint: 'Start or repair the servers that the message names (`kluster status`), then export again.',
  },
} as const;
