/** The part of the catalogue that is about changes of running nodes. */
export const nodeErrors = {
  resize_refused: {
    code: 70001,
    status: 409,
    meaning: 'The nodes cannot run with this size. Nothing was changed.',
    hint: 'Choose smaller values, or give the machines what the message names.',
  },
  clone_refused: {
    code: 70042,
    status: 409,
    meaning:
      'A storage node could not get a copy of its shard, so the job has not begun to replace its data.',
    hint: 'Remove the cause that the message names, and repeat the job.',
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
  update_refused: {
    code: 70001,
    status: 409,
    meaning: 'The cluster cannot be updated as it is. Nothing was changed.',
    hint: 'Remove the causes that the message names, and start update_cluster again.',
  },
  update_stopped: {
    code: 70001,
    status: 500,
    meaning: 'An update has stopped at a node that does not work. Before the first switchover it is undone.',
    hint: '`kluster status` shows the nodes. When all of them work, start update_cluster again: it continues with the nodes that have another version.',
  },
} as const;
