/** The definitions of a former primary that becomes the standby. */
import Type from 'typebox';
import { definitionLogTable } from '../../../../control/catalog/logs/cluster-logs.ts';
import { loggedEntries } from '../../../../control/catalog/logs/definitions.ts';
import { Digits } from '../../../../base/core/definition-rows.ts';
import type { ClusterId } from '../../../../base/core/ids.ts';
import { maskedStatement } from '../../../../base/core/masked-statement.ts';
import type { Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { knownTokens, lastTokens } from '../../catalog/metadata-log/present-state.ts';
import { definePeerCall } from '../../../../base/core/pairs/peer.ts';
import { definePeerHandler } from '../pair/peer-handler.ts';
import { peerOf, sideNow } from '../pair/sides.ts';
import { requirePrimary, withLog } from './metadata-log.ts';
import { emptyDefinitions, isEmptying, peerRetry, surveyNodes } from './remake.ts';

/** Which of these transactions the DDL log has. */
const definitionCall = definePeerCall({
  name: 'known-definitions',
  change: null,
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
const comparedTransactions = 10_000;
/** In characters; of all statements in the output of the step. */
const savedLength = 2_000_000;
const settingsOfEntry = /^\/\*kluster .*?\*\/ /su;

export const lostDefinitionsKey = 'lost_ddl';

export const LostDefinitions = Type.Object({
  /** In the order of the log. */
  statements: Type.Array(Type.Object({ database: Type.String(), role: Type.String(), sql: Type.String() })),
  /** False: more were lost. */
  is_complete: Type.Boolean(),
});
type LostDefinitions = Type.Static<typeof LostDefinitions>;

/** The transactions at the end of this side's DDL log that never arrived at the peer. */
async function lostTokens(context: Context, id: ClusterId): Promise<ReadonlySet<string>> {
  const tokens = await withLog(context, id, (session, cluster) =>
    lastTokens(session, cluster, comparedTransactions),
  );
  const peer = await peerOf(context, await sideNow(context, id));
  const known = new Set((await peer.call(definitionCall, { tokens }, context.signal)).tokens);
  // The logs are equal up to the newest common one, although each side may have compacted what is before it.
  const common = tokens.findIndex((token) => known.has(token));
  return new Set(common < 0 ? tokens : tokens.slice(0, common));
}

function statementsOf(context: Context, id: ClusterId, lost: ReadonlySet<string>): Promise<LostDefinitions> {
  return withLog(context, id, async (session, { name }) => {
    const statements: LostDefinitions['statements'] = [];
    let length = 0;
    for await (const { entry } of loggedEntries(session, definitionLogTable(name), { after: 0 })) {
      if (!lost.has(entry.txn_id)) continue;
      const text = entry.sql_src.replace(settingsOfEntry, '');
      length += text.length;
      if (length > savedLength) return { statements, is_complete: false };
      // Statements about roles and user mappings have passwords.
      const sql = /\bpassword\b[\s"]*(?:[=$]|(?:E|U&)?'|\/\*|--)/i.test(text) ? maskedStatement(text) : text;
      statements.push({ database: entry.db_name, role: entry.role_name, sql });
    }
    return { statements, is_complete: lost.size < comparedTransactions };
  });
}

/** Changes nothing. Its output has the DDL that `rejoinDefinitionsStep` takes back; null: none. */
export function saveLostDefinitionsStep(id: ClusterId): Step<Services> {
  return {
    kind: 'step',
    key: lostDefinitionsKey,
    title: 'save the DDL that never arrived',
    deadlineMs: 600_000,
    retry: peerRetry,
    async run(context) {
      const lost = await lostTokens(context, id);
      if (lost.size === 0) return null;
      await surveyNodes(context, id);
      const saved = await statementsOf(context, id, lost);
      await context.note(
        `${saved.is_complete ? '' : 'more than '}${String(saved.statements.length)} DDL statements never arrived, so the compute nodes are made again; lost_ddl of this job has the statements`,
      );
      return saved;
    },
  };
}

/** If the peer lacks DDL of this side, the compute nodes are made again. */
export function rejoinDefinitionsStep(id: ClusterId): Step<Services> {
  return {
    kind: 'step',
    key: 'definitions',
    title: 'take back the DDL that the primary does not have',
    deadlineMs: 3_600_000,
    retry: peerRetry,
    async run(context) {
      if ((await isEmptying(context, id)) || (await lostTokens(context, id)).size > 0)
        await emptyDefinitions(context, id);
      return null;
    },
  };
}
