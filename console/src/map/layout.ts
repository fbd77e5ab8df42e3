import type { ClusterMapJson, ShardMapJson } from '../../../src/base/client/index.ts';

export interface Box {
  readonly x: number;
  readonly y: number;
  readonly width: number;
  readonly height: number;
}

export interface ShardPlace extends Box {
  readonly shard: ShardMapJson;
  /** Height of its name and state. */
  readonly head: number;
  /** By node id. */
  readonly nodes: ReadonlyMap<number, Box>;
}

export interface MapPlan {
  readonly width: number;
  readonly height: number;
  readonly comps: ReadonlyMap<number, Box>;
  readonly shards: readonly ShardPlace[];
  /** Horizontal lines that connect the compute nodes with each row of shards. */
  readonly buses: readonly { readonly y: number; readonly from: number; readonly to: number }[];
  readonly trunkX: number;
}

interface NodeSize {
  readonly width: number;
  readonly height: number;
  readonly gap: number;
}

/** In px; of a character of an address. */
const characterWidth = 7.3;

/** Wide enough for the longest address, except for very long host names. */
function nodeSize({ comps, shards }: ClusterMapJson): NodeSize {
  const nodes = [...comps, ...shards.flatMap((shard) => shard.nodes)];
  const longest = Math.max(0, ...nodes.map(({ hostaddr, port }) => `${hostaddr}:${String(port)}`.length));
  return {
    width: Math.min(300, Math.max(172, Math.ceil(longest * characterWidth) + 26)),
    height: 66,
    gap: 12,
  };
}

const shardPadding = 12;
/** Room for the name, and for two lines of the state; three above a single column of nodes. */
const shardHead = ({ nodes }: ShardMapJson): number => (nodes.length > 2 ? 66 : 84);
const replicaDrop = 46;
const shardGap = 18;
const busRoom = 34;
const margin = 12;
const trunk = 16;

/** The primary is above its replicas, which are side by side. */
function shardSize(shard: ShardMapJson, node: NodeSize): { readonly width: number; readonly height: number } {
  const { nodes } = shard;
  const replicas = Math.max(1, nodes.filter(({ role }) => role === 'replica').length);
  const hasReplicas = nodes.length > 1;
  return {
    width: replicas * node.width + (replicas - 1) * node.gap + 2 * shardPadding,
    height: shardHead(shard) + node.height + (hasReplicas ? replicaDrop + node.height : 0) + shardPadding,
  };
}

function placeShard(shard: ShardMapJson, [x, y]: readonly [number, number], node: NodeSize): ShardPlace {
  const size = shardSize(shard, node);
  const nodes = new Map<number, Box>();
  const primary = shard.nodes.find(({ role }) => role === 'source');
  const others = shard.nodes.filter((one) => one !== primary);
  const top = y + shardHead(shard);
  if (primary !== undefined)
    nodes.set(primary.node_id, {
      x: x + (size.width - node.width) / 2,
      y: top,
      width: node.width,
      height: node.height,
    });
  const below = primary === undefined ? top : top + node.height + replicaDrop;
  for (const [index, one] of others.entries())
    nodes.set(one.node_id, {
      x: x + shardPadding + index * (node.width + node.gap),
      y: below,
      width: node.width,
      height: node.height,
    });
  return { ...size, x, y, shard, nodes, head: shardHead(shard) };
}

/** Compute nodes are at the top, then a line, then the shards in as many rows as necessary. */
export function layOut(cluster: ClusterMapJson, available: number): MapPlan {
  const { comps, shards } = cluster;
  const node = nodeSize(cluster);
  const widest = Math.max(...shards.map((shard) => shardSize(shard, node).width), node.width);
  const width = Math.max(available, widest + 2 * margin + trunk);
  const inner = width - 2 * margin - trunk;
  const perRow = Math.max(1, Math.floor((inner + node.gap) / (node.width + node.gap)));
  const compPlaces = new Map<number, Box>();
  for (const [index, comp] of comps.entries()) {
    const row = Math.floor(index / perRow);
    const inRow = Math.min(perRow, comps.length - row * perRow);
    const start = margin + trunk + (inner - inRow * (node.width + node.gap) + node.gap) / 2;
    compPlaces.set(comp.comp_id, {
      x: start + (index % perRow) * (node.width + node.gap),
      y: margin + row * (node.height + node.gap),
      width: node.width,
      height: node.height,
    });
  }
  const compRows = Math.max(1, Math.ceil(comps.length / perRow));
  let y = margin + compRows * (node.height + node.gap) - node.gap;
  const placed: ShardPlace[] = [];
  const buses: { y: number; from: number; to: number }[] = [];
  for (const row of rowsOf(shards, inner, node)) {
    const busY = y + busRoom / 2 + 4;
    y += busRoom + 8;
    const total = row.reduce((sum, shard) => sum + shardSize(shard, node).width + shardGap, -shardGap);
    let x = margin + trunk + (inner - total) / 2;
    const inRow = row.map((shard) => {
      const place = placeShard(shard, [x, y], node);
      x += place.width + shardGap;
      return place;
    });
    placed.push(...inRow);
    const centers = inRow.map((place) => place.x + place.width / 2);
    buses.push({ y: busY, from: Math.min(...centers), to: Math.max(...centers) });
    y += Math.max(...inRow.map(({ height }) => height));
  }
  return { width, height: y + margin, comps: compPlaces, shards: placed, buses, trunkX: margin + 4 };
}

function rowsOf(
  shards: readonly ShardMapJson[],
  available: number,
  node: NodeSize,
): readonly (readonly ShardMapJson[])[] {
  const rows: ShardMapJson[][] = [];
  let left = 0;
  for (const shard of shards) {
    const { width } = shardSize(shard, node);
    const row = rows.at(-1);
    if (row === undefined || width > left) {
      rows.push([shard]);
      left = available - width - shardGap;
    } else {
      row.push(shard);
      left -= width + shardGap;
    }
  }
  return rows;
}
