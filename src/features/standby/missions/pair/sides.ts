import type { Static, TSchema } from 'typebox';
import type { Sql } from '../../../../control/catalog/database/sql.ts';
import type { ClusterId } from '../../../../base/core/ids.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import {
  noPair,
  type SideChange,
  type SideCondition,
  type SideKeys,
  type Sides,
} from '../../../../control/catalog/pairs/sides.ts';
import { remotePeer } from '../../client/remote-peer.ts';
import { peerThrough, type Peer, type PeerAccess } from '../../../../base/core/pairs/peer.ts';
import type { Side, SideNote } from '../../../../base/core/pairs/side.ts';

/** Of a step of a job, of a check of the watch, or of a call of the peer. */
export interface Scope {
  readonly services: Services;
  readonly signal: AbortSignal;
}

export function readSides<T>(
  { services: { catalog }, signal }: Scope,
  read: (sides: Sides, sql: Sql) => Promise<T>,
): Promise<T> {
  return catalog.database.read((sql) => read(catalog.sides, sql), signal);
}

/** For one statement. The watch and the calls of a pair make dozens of them each second. */
export function peekSides<T>(
  { services: { catalog }, signal }: Scope,
  read: (sides: Sides, sql: Sql) => Promise<T>,
): Promise<T> {
  return catalog.database.peek((sql) => read(catalog.sides, sql), signal);
}

export function writeSides<T>(
  { services: { catalog }, signal }: Scope,
  write: (sides: Sides, sql: Sql) => Promise<T>,
): Promise<T> {
  return catalog.database.write((sql) => write(catalog.sides, sql), signal);
}

export const findSide = (scope: Scope, cluster: number): Promise<Side | undefined> =>
  peekSides(scope, (sides, sql) => sides.find(sql, cluster));

/** @throws KlusterError pair_not_found */
export async function sideNow(scope: Scope, cluster: number): Promise<Side> {
  const side = await findSide(scope, cluster);
  if (side === undefined) throw noPair(cluster);
  return side;
}

/** @returns false if the side is missing or does not meet the condition; then nothing is changed */
export const changeSide = (
  scope: Scope,
  cluster: ClusterId,
  change: SideChange,
  condition?: SideCondition,
): Promise<boolean> => writeSides(scope, (sides, sql) => sides.change(sql, cluster, change, condition));

export const readNote = <Schema extends TSchema>(
  scope: Scope,
  cluster: ClusterId,
  note: SideNote<Schema>,
): Promise<Static<Schema> | undefined> => peekSides(scope, (sides, sql) => sides.note(sql, cluster, note));

/** @param value undefined removes the note */
export const writeNote = <Schema extends TSchema>(
  scope: Scope,
  cluster: ClusterId,
  note: SideNote<Schema>,
  value: Static<Schema> | undefined,
): Promise<void> => writeSides(scope, (sides, sql) => sides.setNote(sql, cluster, note, value));

export const keysOf = (scope: Scope, cluster: ClusterId): Promise<SideKeys> =>
  peekSides(scope, (sides, sql) => sides.keys(sql, cluster));

/** For `remotePeer` on an agent. It also works for a peer within this installation. */
export async function peerAccessOf(scope: Scope, { cluster, pair, peer }: Side): Promise<PeerAccess> {
  const { secret, channel } = await keysOf(scope, cluster);
  return { pair, cluster: peer.cluster, managers: peer.managers, secret, channel };
}

export async function peerOf(scope: Scope, side: Side): Promise<Peer> {
  const access = await peerAccessOf(scope, side);
  return side.isLocal ? peerThrough(access, scope.services.answerPeer) : remotePeer(access);
}
