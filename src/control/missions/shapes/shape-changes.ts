import type { MachineType } from '../../../base/core/model.ts';
import { pooler } from '../../../base/engines/pgbouncer/proxy-kind.ts';
import { comfortableNodes } from '../placing/nodes-for-mode.ts';
import type { Change } from './change.ts';
import { settingOf, type Shape, type ShapeSettings, type WantedShape } from './shape.ts';

/** The jobs that give a cluster the wanted nodes and sizes, in an order in which they work. Variables are not among them. */
export function shapeChanges(have: Shape, wanted: WantedShape): readonly Change[] {
  const counts = [...compChanges(have, wanted), ...shardChanges(have, wanted), ...nodeChanges(have, wanted)];
  return [
    // What goes needs no resize, and what comes gets the new sizes from the start.
    ...counts.filter(({ removes }) => removes === true),
    ...sizeChanges(have.settings, wanted.settings),
    ...cpuChanges(have.settings, wanted.settings),
    ...counts.filter(({ removes }) => removes !== true),
    ...poolerChanges(have.settings, wanted.settings),
    ...degradeChanges(have, wanted),
  ];
}

export const counted = (count: number, noun: string): string =>
  `${String(count)} ${noun}${count === 1 ? '' : 's'}`;

/** Not its name, which has another number after a shard was deleted. */
export const shardText = (place: number): string => `shard ${String(place + 1)}`;

/** The numbers from `from` down to, but without, `to`. */
const downTo = (from: number, to: number): readonly number[] =>
  Array.from({ length: Math.max(0, from - to) }, (_, index) => from - index);

const storageMachines = ({ storage_iplists: list }: ShapeSettings) => list && { storage_iplists: list };

function compChanges({ settings: { comps: from } }: Shape, { settings }: WantedShape): readonly Change[] {
  const { comps: to = from, computer_iplists: list } = settings;
  const common = { subject: 'comps' };
  if (to <= from)
    return downTo(from, to).map((count) => {
      const title = `remove one of ${counted(count, 'compute node')}`;
      return { ...common, title, jobType: 'delete_comp', paras: {}, count, removes: true };
    });
  const title = `add ${counted(to - from, 'compute node')} to ${String(from)}`;
  return [
    {
      ...common,
      title,
      jobType: 'add_comps',
      count: from,
      paras: { comps: to - from, ...(list && { computer_iplists: list }) },
    },
  ];
}

function shardChanges({ shards, settings }: Shape, wanted: WantedShape): readonly Change[] {
  const common = { subject: 'shards' };
  const removals = downTo(shards.length, wanted.shards.length).map((count) => {
    const title = `remove the last of ${counted(count, 'shard')}`;
    return { ...common, title, jobType: 'delete_shard', paras: {}, shard: count - 1, count, removes: true };
  });
  const usual = shards.at(-1)?.nodes ?? (settings.ha_mode === 'no_rep' ? 1 : comfortableNodes);
  // One job adds the shards that follow each other with equal numbers of nodes.
  const runs: { shards: number; readonly nodes: number }[] = [];
  for (const { nodes = usual } of wanted.shards.slice(shards.length)) {
    const last = runs.at(-1);
    if (last?.nodes === nodes) last.shards += 1;
    else runs.push({ shards: 1, nodes });
  }
  return [
    ...removals,
    ...runs.map((run, index) => ({
      ...common,
      count: runs.slice(0, index).reduce((sum, earlier) => sum + earlier.shards, shards.length),
      title: `add ${counted(run.shards, 'shard')} with ${counted(run.nodes, 'node')}`,
      jobType: 'add_shards',
      paras: { ...run, ...storageMachines(wanted.settings) },
    })),
  ];
}

function nodeChanges({ shards }: Shape, wanted: WantedShape): readonly Change[] {
  return shards.flatMap(({ nodes: from }, shard): readonly Change[] => {
    const to = wanted.shards[shard]?.nodes ?? from;
    const common = { subject: 'nodes', shard };
    if (to <= from)
      return downTo(from, to).map((count) => {
        const title = `remove one of the ${counted(count, 'node')} of ${shardText(shard)}`;
        return { ...common, title, jobType: 'delete_node', paras: {}, count, removes: true };
      });
    const title = `add ${counted(to - from, 'node')} to the ${String(from)} of ${shardText(shard)}`;
    return [
      {
        ...common,
        title,
        jobType: 'add_nodes',
        count: from,
        paras: { nodes: to - from, ...storageMachines(wanted.settings) },
      },
    ];
  });
}

/** Such as `512M` or `2G`. */
export const mebibytesText = (size: number): string =>
  size > 0 && size % 1024 === 0 ? `${String(size / 1024)}G` : `${String(size)}M`;

function sizeChanges(have: ShapeSettings, wanted: ShapeSettings): readonly Change[] {
  const sizes = (['innodb_size', 'shared_buffers', 'max_connections'] as const).flatMap((name) => {
    const [from, to] = [have[name], wanted[name]];
    if (to === undefined || to === from) return [];
    const text = name === 'max_connections' ? String : mebibytesText;
    return [
      { name, to, title: `${name} from ${from === undefined ? 'the default' : text(from)} to ${text(to)}` },
    ];
  });
  const [first] = sizes;
  if (first === undefined) return [];
  const title = `change ${sizes.map((size) => size.title).join(', ')}`;
  const paras = Object.fromEntries(sizes.map(({ name, to }) => [name, to]));
  return [{ title, jobType: 'resize_cluster', paras, subject: first.name }];
}

interface Limit {
  readonly cpu_cores: number;
  readonly cpu_limit_mode: string;
}

const noLimit: Limit = { cpu_cores: 0, cpu_limit_mode: 'quota' };

function limitOf(type: MachineType, settings: ShapeSettings, otherwise: Limit): Limit {
  const own = type === 'computer' ? settings : {};
  return {
    cpu_cores: own.comp_cpu_cores ?? settings.cpu_cores ?? otherwise.cpu_cores,
    cpu_limit_mode: own.comp_cpu_limit_mode ?? settings.cpu_limit_mode ?? otherwise.cpu_limit_mode,
  };
}

const limitText = ({ cpu_cores: cores, cpu_limit_mode: mode }: Limit): string =>
  `${cores === 0 ? 'no limit' : counted(cores, 'core')} (${mode})`;

function cpuChanges(have: ShapeSettings, wanted: ShapeSettings): readonly Change[] {
  return (['storage', 'computer'] as const).flatMap((type) => {
    const from = limitOf(type, have, noLimit);
    // The own limit of the compute nodes is removed like a variable that is not wanted any more.
    const { comp_cpu_cores: cores, comp_cpu_limit_mode: mode } = have;
    const own = {
      ...(cores !== undefined && { comp_cpu_cores: cores }),
      ...(mode && { comp_cpu_limit_mode: mode }),
    };
    const kept = limitOf(type, { ...own, ...wanted }, from);
    const subject =
      type === 'computer' && wanted.comp_cpu_cores !== undefined ? 'comp_cpu_cores' : 'cpu_cores';
    return [
      ...limitChanges(type, from, kept).map((change) => ({ ...change, subject })),
      ...limitChanges(type, kept, limitOf(type, wanted, from)).map((change) => ({
        ...change,
        removes: true,
      })),
    ];
  });
}

function limitChanges(type: MachineType, from: Limit, to: Limit): readonly Change[] {
  if (limitText(from) === limitText(to)) return [];
  const title = `change the processors of ${type === 'storage' ? 'storage' : 'compute'} nodes from ${limitText(from)} to ${limitText(to)}`;
  return [{ title, jobType: 'resize_cluster', paras: { ...to, machine_type: type }, subject: 'cpu_cores' }];
}

function poolerChanges(have: ShapeSettings, wanted: ShapeSettings): readonly Change[] {
  const subject = pooler.parameter;
  const isOn = settingOf(wanted, subject);
  if (typeof isOn !== 'boolean' || isOn === (settingOf(have, subject) === true)) return [];
  const title = isOn ? 'install poolers' : 'remove the poolers';
  return [{ title, jobType: 'set_poolers', paras: { [subject]: isOn }, subject, removes: !isOn }];
}

function degradeChanges({ shards, settings }: Shape, wanted: WantedShape): readonly Change[] {
  if (settings.ha_mode !== 'rbr') return [];
  return wanted.shards.flatMap((to, shard) => {
    const from = shards[shard];
    const { conf_degrade_state: state = from?.conf_degrade_state, conf_degrade_time: time } = to;
    const seconds = state === 'ON' ? time : undefined;
    const isSame =
      state === from?.conf_degrade_state && (seconds ?? from?.conf_degrade_time) === from?.conf_degrade_time;
    if (state === undefined || isSame) return [];
    const after = seconds === undefined ? '' : `, after ${String(seconds)} s`;
    return {
      title: `set conf_degrade_state of ${shardText(shard)} to ${state}${after}`,
      jobType: 'update_shard_degrade_conf',
      paras: { conf_degrade_state: state, ...(seconds !== undefined && { conf_degrade_time: seconds }) },
      subject: 'conf_degrade_state',
      shard,
    };
  });
}
