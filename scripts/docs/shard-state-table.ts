import { shardStates } from '../../src/control/ha/diagnose/shard-states.ts';

/** The states of a shard, in the order in which they are checked. */
export function shardStateTable(): string {
  const rows = Object.entries(shardStates).map(
    ([state, { meaning, action }]) => `| \`${state}\` | ${meaning} | ${action} |`,
  );
  return ['| state | means | action |', '| --- | --- | --- |', ...rows].join('\n');
}
