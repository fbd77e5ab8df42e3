import type { Step } from '../../../jobs/plan.ts';
import type { Services } from '../../../jobs/services.ts';

/** Only people know who uses them. */
export const nameTokens: Step<Services> = {
  kind: 'step',
  key: 'tokens',
  title: 'find tokens that must be replaced or checked by hand',
  deadlineMs: 10_000,
  async run(context) {
    const { catalog, readableTokens } = context.services;
    if (readableTokens.length > 0)
      await context.note(
        `A stolen config.json contains tokens of administrators: ${readableTokens.join(', ')}. Replace them in this file on all machines with a manager, and start the managers again`,
      );
    const tokens = await catalog.database.read((sql) => catalog.tokens.list(sql), context.signal);
    if (tokens.length > 0)
      await context.note(
        'The thief may have created tokens before. Revoke those that you do not know: kluster token list',
      );
    return null;
  },
};
