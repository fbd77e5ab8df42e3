import Type from 'typebox';
import { parseBody } from '../../../../agent/bodies.ts';
import { defineOperation } from '../../../../agent/operations/operation.ts';
import { withTextSession } from '../../../../base/engines/postgres/text-session.ts';
import { unseal } from '../../../../base/core/trust/seal.ts';
import { CopyNotes } from '../../../../base/changes/copy-notes.ts';
import { StatementEnded, WaitingStatement } from '../rewrite/waiting-statement.ts';
import { rewriteTables } from '../rewrite/table-rewrite.ts';
import { Account, persevering } from './persevering.ts';

/** The superuser of the compute node, and the account that reads the binary logs. */
const Accounts = Type.Object({ comp: Account, log: Account });

/** Tells a statement that rewrites a table which rows to copy. It ends by itself when the statement does. */
export const rewriteTableOperation = defineOperation({
  name: 'rewrite-table',
  request: Type.Object({
    comp: Type.Object({ hostaddr: Type.String(), port: Type.Integer() }),
    sealedAccounts: Type.String({ maxLength: 10_000, pattern: '^[\\w-]+$' }),
    token: Type.String({ pattern: '^\\d+$' }),
    mailbox: Type.Integer(),
  }),
  subject: () => null,
  async run(context, request) {
    const { signal, secret } = context;
    const accounts = parseBody(
      Accounts,
      JSON.parse(unseal(secret, 'operation-passwords', request.sealedAccounts)),
    );
    const first = context.notes === null ? null : parseBody(CopyNotes, context.notes);
    try {
      await persevering(context, first, (notes, keep) =>
        withTextSession({ ...request.comp, ...accounts.comp, database: 'postgres' }, signal, (session) =>
          rewriteTables({
            session,
            statement: new WaitingStatement(session, request),
            logAccount: accounts.log,
            notes,
            keep,
            signal,
          }),
        ),
      );
    } catch (error) {
      if (!(error instanceof StatementEnded)) throw error;
    }
    return null;
  },
});
