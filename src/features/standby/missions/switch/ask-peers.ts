import { withDeadline } from '../../../../base/core/abort.ts';
import { errorText } from '../../../../base/core/errors/kluster-error.ts';
import { isSuperReadOnly } from '../../../../base/engines/mysql/replication/read-only.ts';
import { repeat } from '../../../../control/jobs/repeat.ts';
import type { Side } from '../../../../base/core/pairs/side.ts';
import { primaryOf, shardsOf, withoutChecks } from '../closure/close.ts';
import { greet } from '../pair/greeting.ts';
import { readSides, type Scope } from '../pair/sides.ts';
import { isOvertaken, recordDeposed } from './depose.ts';

/** In ms. A cluster that accepts writes anyway gains little from waiting, and may need a failover. */
const whileOpenMs = 2000;
/** In ms. The machines of a site that starts are busy, and its link may come later than its managers. */
const whileClosedMs = 20_000;

/** The deadline ends the attempts. */
const policy = { attempts: Infinity, firstDelayMs: 200, maximumDelayMs: 1000, isPassing: () => true };

/** Resolves with the first shard that accepts writes; rejects if none does. */
async function firstOpenShard(scope: Scope, { cluster }: Side): Promise<void> {
  await Promise.any(
    (await shardsOf(scope, cluster)).map(async (record) => {
      if (await record.access.mysql(primaryOf(record), scope.signal, isSuperReadOnly))
        throw new Error(`${record.shard.name} is read-only`);
    }),
  );
}

function greetWithin(milliseconds: number, { services, signal: parent }: Scope, side: Side): Promise<Side> {
  return withDeadline(milliseconds, parent, (signal) =>
    repeat({ policy, signal, isFinal: () => false, beforeWait: () => Promise.resolve() }, () =>
      greet({ services, signal }, side),
    ),
  );
}

async function ask(scope: Scope, side: Side): Promise<void> {
  const isOpen = withDeadline(whileOpenMs, scope.signal, (signal) =>
    firstOpenShard({ services: scope.services, signal }, side),
  ).then(
    () => true,
    () => false,
  );
  try {
    await greetWithin(whileOpenMs, scope, side);
  } catch (error) {
    if (await isOpen) throw error;
    await greetWithin(whileClosedMs - whileOpenMs, scope, side);
  } finally {
    // The peer's own greeting may have arrived instead.
    await recordDeposed(scope, side.cluster, isOvertaken);
  }
}

/**
 * For the start of a term. After the loss of a site all its servers are read-only, and must stay so if the standby was promoted.
 * Returns as soon as the health checks of the primary clusters wait for the answers of their peers.
 */
export async function askPeersFirst(scope: Scope): Promise<void> {
  const { services } = scope;
  const sides = await readSides(scope, (all, sql) => all.list(sql));
  const hold = (side: Side): Promise<void> =>
    new Promise((held) => {
      withoutChecks(scope, side.cluster, () => {
        held();
        return ask(scope, side);
      }).catch((error: unknown) => {
        held();
        services.logger.warn(
          { cluster: side.cluster, reason: errorText(error) },
          'the cluster goes on without an answer of its standby',
        );
      });
    });
  await Promise.all(
    sides
      .filter(({ role, isLocal, state }) => role === 'primary' && !isLocal && state !== 'deposed')
      .map(hold),
  );
}
