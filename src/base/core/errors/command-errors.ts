/** Part of the catalogue: the errors of the command line. */
export const commandErrors = {
  manager_unreachable: {
    code: 70001,
    status: 503,
    meaning: 'No manager answers at the address.',
    hint: 'Start it with `kluster up` or `kluster manager`, or give the address of another one with --url.',
  },
  no_installation: {
    code: 70001,
    status: 404,
    meaning: 'The directory of --home or KLUSTER_HOME holds no installation that this user can use.',
    hint: 'Correct the directory, create the installation with `kluster up`, or name a manager with --url.',
  },
  usage: {
    code: 70001,
    status: 400,
    meaning: 'The command line is wrong.',
    hint: 'Run the command with --help to see its options.',
  },
  interrupted: {
    code: 70001,
    status: 500,
    meaning: 'The user interrupted the command.',
    hint: 'Started jobs continue. Run the command again to see the rest.',
  },
  server_start_failed: {
    code: 70001,
    status: 500,
    meaning: 'A server of this installation did not start.',
    hint: 'The message has the last lines of its log. Remove the cause, and run `kluster up` again.',
  },
  already_running: {
    code: 70001,
    status: 409,
    meaning: 'This installation is already running.',
    hint: 'Use it, or stop it with `kluster down`. For a second installation set another KLUSTER_HOME.',
  },
} as const;
