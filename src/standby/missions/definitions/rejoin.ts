/** The definitions of a former primary that becomes the standby. */
import Type from 'typebox';
import { definitionLogTable } from '../../../catalog/logs/cluster-logs.ts';
import { loggedEntries } from '../../../catalog/logs/definitions.ts';
import { Digits } from '../../../core/definition-rows.ts';
import type { ClusterId } from '../../../core/ids.ts';
import { maskedStatement } from '../../../core/masked-statement.ts';
import type { Step } from '../../../jobs/plan.ts';
import type { Services } from '../../../jobs/services.ts';
import type { Context } from '../../../missions/clusters/orders.ts';
import { knownTokens, lastTokens } from '../../catalog/metadata-log/present-state.ts';
import { definePeerCall } from '../../core/peer.ts';
import { definePeerHandler } from '../pair/peer-handler.ts';
import { peerOf, sideNow } from '../pair/sides.ts';
import { requirePrimary, withLog } from './metadata-log.ts';
import { emptyDefinitions, isEmptying, peerRetry } from './remake.ts';

/** Which of these transactions the DDL log has. */
const definitionCall = definePeerCall({
  name: 'known-definitions',
  request: Type.Object({ tokens: Type.Array(Digits) }),
  answer: Type.Object({ tokens: Type.Array(Digits) }),
  deadlineMs: 60_000,
});

export const definitionHandler = definePeerHandler(definitionCall, async (scope, { tokens }) => {
  requirePrimary(scope.side);
  return {
    tokens: await withLog(scope, scope.side.cluster, (session, cluster) =>
      knownTokens(session, cluster, tokens),
    ),
  };
});

/** So many transactions at the end of the log are compared. */
const comparedTransactions = 1000;
const mostNoted = 20;
const longestStatement = 300;
const settingsOfEntry = /^\/\*kluster .*?\*\/ /su;

/** The statements at the end of this side's DDL log that never arrived at the peer. */
async function lostStatements(context: Context, id: ClusterId): Promise<readonly string[]> {
  const tokens = await withLog(context, id, (session, cluster) =>
    lastTokens(session, cluster, comparedTransactions),
  );
  const peer = await peerOf(context, await sideNow(context, id));
  const known = new Set((await peer.call(definitionCall, { tokens }, context.signal)).tokens);
  const lost = new Set(tokens.filter((token) => !known.has(token)));
  if (lost.size === 0) return [];
  return withLog(context, id, async (session, { name }) => {
    const statements: string[] = [];
    for await (const { entry } of loggedEntries(session, definitionLogTable(name), { after: 0 })) {
      if (!lost.has(entry.txn_id)) continue;
      const text = entry.sql_src.replace(settingsOfEntry, '');
      // Statements about roles and user mappings have passwords.
      const shown = /password/i.test(text) ? maskedStatement(text) : text;
      statements.push(`in database ${entry.db_name}: ${shown.slice(0, longestStatement)}`);
    }
    return statements;
  });
}

/** If the peer lacks DDL of this side, the compute nodes are made again. The notes of the job have this DDL. */
export function rejoinDefinitionsStep(id: ClusterId): Step<Services> {
  return {
    kind: 'step',
    key: 'definitions',
    title: 'take back the DDL that the primary does not have',
    deadlineMs: 3_600_000,
    retry: peerRetry,
    async run(context) {
      if (!(await isEmptying(context, id))) {
        const lost = await lostStatements(context, id);
        if (lost.length === 0) return null;
        for (const statement of lost.slice(0, mostNoted))
          await context.note(`DDL that never arrived, ${statement}`);
        if (lost.length > mostNoted)
          await context.note(`at least ${String(lost.length - mostNoted)} more DDL statements never arrived`);
      }
      await emptyDefinitions(context, id);
      return null;
    },
  };
}
