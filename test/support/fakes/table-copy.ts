import { Check, Parse } from 'typebox/value';
import { errorText } from '../../../src/base/core/errors/kluster-error.ts';
import type { Json } from '../../../src/base/core/json.ts';
import { seal } from '../../../src/base/core/trust/seal.ts';
import { engineUser } from '../../../src/base/engines/installation/installation.ts';
import { withTextSession } from '../../../src/base/engines/postgres/text-session.ts';
import type { SqlAddress } from '../../../src/base/engines/sql.ts';
import { copyTablesOperation } from '../../../src/features/backups/agent/operations/copy-tables.ts';
import { CopiedTables } from '../../../src/features/backups/core/operations.ts';
import { tablesOf } from '../../../src/features/backups/engines/named-tables.ts';
import { postgresWithExtension } from '../compute-engines.ts';
import { partly } from './partly.ts';

type Hook = () => Promise<unknown>;

export interface Hooks {
  /** Before the indexes and triggers are created. */
  readonly afterRows?: Hook;
  /** The load is recorded, and the tables still have their guards. */
  readonly afterLoad?: Hook;
}

const secret = 'a'.repeat(43);
const { signal } = new AbortController();

/**
 * The agent's part of a logical restore, between the databases `past` and `postgres` of one compute node.
 * @returns a function that runs it, or continues it, and gives `done` with the complaints, or the error
 */
export async function tableCopy(
  { hostaddr, port, user, password }: SqlAddress,
  selection: { readonly schema: string | null; readonly table: string | null },
): Promise<(hooks?: Hooks) => Promise<string>> {
  const from = { hostaddr, port, user, database: 'past' };
  const request = {
    from,
    to: { ...from, database: 'postgres' },
    sealedPasswords: seal(secret, 'operation-passwords', JSON.stringify({ from: password, to: password })),
    ...selection,
    tables: await withTextSession({ ...from, password }, signal, (session) => tablesOf(session, selection)),
    guard: `guard_${selection.schema ?? ''}_`,
    shards: { 1: '1', 2: '2' },
  };
  let notes: Json = null;
  return (hooks = {}) => {
    let doing: string | undefined;
    let afterRows: Promise<unknown> | undefined;
    const report = (progress: { readonly doing: string }): void => void ({ doing } = progress);
    const programs = async () => {
      if (doing === 'copying post-data') await (afterRows ??= hooks.afterRows?.());
      return { installation: await postgresWithExtension(), user: await engineUser() };
    };
    const keep = async (kept: Json): Promise<void> => {
      notes = kept;
      if (Check(CopiedTables, kept)) await hooks.afterLoad?.();
    };
    const context = { key: request.guard, secret, signal, notes, keep, report };
    return copyTablesOperation
      .run(partly({ ...context, instances: { engines: { programs } } }), request)
      .then((result) => ['done', ...Parse(CopiedTables, result).complaints].join(': '), errorText);
  };
}
