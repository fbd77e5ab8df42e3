import Type from 'typebox';
import Value from 'typebox/value';
import { expandPrepared } from '../../../../control/catalog/moves/move-plan.ts';
import { linkedSignal } from '../../../../base/core/abort.ts';
import { errorText, KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { awaitDefinitions } from '../../../../base/engines/postgres/definitions.ts';
import { endFollowing, followedMoves, lockSequences, storeSequences } from '../../catalog/followed-rows.ts';
import type { LoggedCluster } from '../../catalog/metadata-log/present-state.ts';
import type { SequenceSpan } from '../../core/metadata-log.ts';
import { positionAfterGap, type SequenceDefinition } from '../../core/sequence-gap.ts';
import { defineSideNote, type Side } from '../../../../base/core/pairs/side.ts';
import { readSequenceDefinitions } from '../../engines/postgres/sequences.ts';
import type { Scope } from '../pair/sides.ts';
import { loggedCluster } from './metadata-log.ts';

export interface TakeOver {
  /** So many values of each sequence are skipped. */
  readonly sequenceGap: number;
  /** Of the part of the metadata log that was not applied. */
  readonly spans: readonly SequenceSpan[];
}

/** The term in which the sequences have got their gap. */
const gapNote = defineSideNote('sequence gap', Type.Integer());

/**
 * Makes the definitions of a standby those of an independent cluster. Can be repeated. Call it after the end of the follower and
 * before the cluster opens. It changes the shards and the metadata, so a peer that shall follow needs their positions from before.
 */
export async function takeOverDefinitions(scope: Scope, side: Side, order: TakeOver): Promise<void> {
  const cluster = await loggedCluster(scope, side.cluster);
  await Promise.all([clearShards(scope, side, cluster), skipValues(scope, side, { ...order, cluster })]);
  await scope.services.catalog.database.write((sql) => endFollowing(sql, side.cluster), scope.signal);
}

/** No job of this cluster continues the primary's jobs. */
async function clearShards(scope: Scope, side: Side, cluster: LoggedCluster): Promise<void> {
  const { services, signal } = scope;

  const followed = await services.catalog.database.read((sql) => followedMoves(sql, cluster), signal);

  const all = followed.map((move) => ({
    ...move,
    prepared: Value.Parse(expandPrepared, JSON.parse(move.plan)),
  }));
  const moves = all.filter(({ hasEnded }) => !hasEnded);
  const drops = all.filter(({ hasEnded, prepared }) => hasEnded && prepared.dropOld).map(({ job }) => job);
  const shards = side.shards.map(({ own, peer }) => ({ id: own, formerId: peer }));
  await services.leftovers.onShards(scope, { shards, moves, drops });
}

async function skipValues(
  scope: Scope,
  { term }: Side,
  { sequenceGap, spans, cluster }: TakeOver & { readonly cluster: LoggedCluster },
): Promise<void> {
  if (sequenceGap === 0 && spans.length === 0) return;
  const { database, sides } = scope.services.catalog;
  const definitions = await sequencesOf(scope, cluster);
  const spanOf = new Map(spans.map((span) => [span.id, span]));
  await database.write(async (sql) => {
    const stored = await lockSequences(sql, cluster.id);
    if ((await sides.note(sql, cluster.id, gapNote)) === term) return;
    const positions = definitions.map((one) =>
      positionAfterGap(one, { stored: stored.get(one.id), span: spanOf.get(one.id) }, sequenceGap),
    );
    await storeSequences(sql, cluster.id, positions);
    await sides.setNote(sql, cluster.id, gapNote, term);
  }, scope.signal);
}

/** Only compute nodes know the direction and the bounds of a sequence. The first one that has all definitions answers. */
async function sequencesOf(
  { services, signal }: Scope,
  cluster: LoggedCluster,
): Promise<SequenceDefinition[]> {
  const { catalog } = services;
  const { nodes, entry } = await catalog.database.read(
    async (sql) => ({
      nodes: await catalog.computeNodes.list(sql, { clusterId: cluster.id }),
      entry: await catalog.clusterLogs.lastDefinition(sql, cluster.name),
    }),
    signal,
  );
  const access = await catalog.nodeAccess(cluster.id, signal);
  const answered = new AbortController();
  const asking = linkedSignal(signal, answered.signal);
  try {
    return await Promise.any(
      nodes.map(async ({ hostaddr, port, name }) => {
        const at = { hostaddr, port };
        await access.postgres(at, asking.signal, (session) =>
          awaitDefinitions(session, name, entry, asking.signal),
        );
        return readSequenceDefinitions({ ...at, ...access.account('compute_superuser') }, asking.signal);
      }),
    );
  } catch (error) {
    signal.throwIfAborted();
    const reasons = error instanceof AggregateError ? error.errors.map(errorText) : [errorText(error)];
    throw new KlusterError(
      'definitions_not_applied',
      `the sequences of ${cluster.name} need a compute node that has applied all DDL: ${reasons.join('; ')}`,
    );
  } finally {
    answered.abort();
    asking.release();
  }
}
