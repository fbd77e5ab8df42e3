import type { Change } from './change.ts';
import { shardText } from './shape-changes.ts';
import type { Reach, WantedShape } from './shape.ts';

/** Whether these nodes must get the value, and what they have now. */
export type Lack = (
  reach: Reach,
  name: string,
  value: string,
) => { readonly isNeeded: boolean; readonly from?: string };

export const reachText = ({ type, shard }: Reach): string =>
  shard === undefined ? `the ${type === 'storage' ? 'storage' : 'compute'} nodes` : shardText(shard);

/** The common part of the changes that set or reset a variable. */
export const variableChange = ({ type, shard }: Reach, variable: string) => ({
  paras: { machine_type: type, variable },
  subject: `${type} ${variable}`,
  ...(shard !== undefined && { shard }),
});

function setting(reach: Reach, name: string, value: string, from: string | undefined): Change {
  const change = variableChange(reach, name);
  const title = `set ${name} of ${reachText(reach)} ${from === undefined ? '' : `from ${from} `}to ${value === '' ? "''" : value}`;
  return { ...change, title, jobType: 'set_cluster_variable', paras: { ...change.paras, value } };
}

/** In the order of the alphabet, because a character set resets its collation. */
export function variableChanges({ shards, variables }: WantedShape, lack: Lack): readonly Change[] {
  const needed = (reach: Reach, name: string, value: string | undefined) => {
    if (value === undefined) return [];
    const { isNeeded, from } = lack(reach, name, value);
    return isNeeded ? [{ reach, value, from }] : [];
  };
  const storage = [...new Set(shards.flatMap((shard) => [...shard.variables.keys()]))]
    .toSorted()
    .flatMap((name) => {
      const all = shards.flatMap((one, shard) =>
        needed({ type: 'storage', shard }, name, one.variables.get(name)),
      );
      const [first] = all;
      const isCommon = all.length === shards.length && all.every(({ value }) => value === first?.value);
      if (first === undefined || !isCommon)
        return all.map(({ reach, value, from }) => setting(reach, name, value, from));
      const from = all.every((one) => one.from === first.from) ? first.from : undefined;
      return [setting({ type: 'storage' }, name, first.value, from)];
    });
  const compute = [...variables.keys()]
    .toSorted()
    .flatMap((name) =>
      needed({ type: 'computer' }, name, variables.get(name)).map(({ reach, value, from }) =>
        setting(reach, name, value, from),
      ),
    );
  return [...storage, ...compute];
}
