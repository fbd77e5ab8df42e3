/** The part of the catalogue that is about changes of running nodes. */
export const nodeErrors = {
  resize_refused: {
    code: 70001,
    status: 409,
    meaning: 'The nodes cannot run with this size. Nothing was changed.',
    hint: 'Choose smaller values, or give the machines what the message names.',
  },
  restart_refused: {
    code: 70001,
    status: 409,
    meaning: 'The node was not changed, because other nodes of its cluster do not work.',
    hint: '`kluster status` shows the nodes. Start the job again when all of them work.',
  },
  switchover_refused: {
    code: 70188,
    status: 409,
    meaning: 'The primary was not replaced. It continues to work.',
    hint: 'Read the reason in the message. `kluster status` shows the nodes of the shard.',
  },
} as const;
