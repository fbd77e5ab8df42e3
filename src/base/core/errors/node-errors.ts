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
  drain_refused: {
    code: 70001,
    status: 409,
    meaning: 'Something would stop working without the machine, so it must not go down yet.',
    hint: 'Remove the causes that the message names. With `force` the machine is drained although shards, clusters or the managers stop.',
  },
  machine_not_returned: {
    code: 70001,
    status: 500,
    meaning: 'Some servers of the machine do not work. The others do.',
    hint: 'The message and the notes of the job have the causes. Remove them, and run `kluster machine return` again.',
  },
  replacement_refused: {
    code: 70001,
    status: 409,
    meaning: 'Not everything on the machine can be rebuilt elsewhere. Nothing was changed.',
    hint: 'Add what the message names, such as a machine (`kluster machine invite --manager`). With `partial` the job rebuilds what it can.',
  },
  machine_not_replaced: {
    code: 70001,
    status: 500,
    meaning:
      'Some servers of the machine were not rebuilt elsewhere. Those that were stay where they are now.',
    hint: 'The notes of the job have the causes. Remove them, and run `kluster machine replace` again: it continues.',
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
