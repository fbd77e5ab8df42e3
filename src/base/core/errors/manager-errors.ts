/** Part of the catalogue: errors of installations with several managers. */
export const managerErrors = {
  managers_unavailable: {
    code: 70001,
    status: 503,
    meaning: 'Fewer than half of the managers answer, so nothing can be changed.',
    hint: 'Start the managers that are down. If most of them are lost for ever, run `kluster manager recover` on one that is left.',
  },
  manager_refused: {
    code: 70001,
    status: 502,
    meaning: 'Another manager has refused a request.',
    hint: 'Read the reason in the message, and the log of that manager.',
  },
  leader_not_moved: {
    code: 70197,
    status: 409,
    meaning: 'The manager cannot become the leader. Nothing was changed.',
    hint: 'Read the reason in the message; `kluster status` shows the managers.',
  },
  peer_refused: {
    code: 70200,
    status: 409,
    meaning: 'The group of managers cannot be changed as requested. Nothing was changed.',
    hint: 'Read the reason in the message; `kluster status` shows the managers.',
  },
  service_failed: {
    code: 70001,
    status: 500,
    meaning: 'The systemd services cannot be changed or started.',
    hint: 'Read the reason in the message; `systemctl status` and the logs in the home tell more.',
  },
  invitation_refused: {
    code: 70001,
    status: 403,
    meaning: 'The invitation is not accepted.',
    hint: 'Create a new one with `kluster machine invite --manager` on a machine of the installation.',
  },
} as const;
