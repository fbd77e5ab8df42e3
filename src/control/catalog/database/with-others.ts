import { errorText, KlusterError } from '../../../base/core/errors/kluster-error.ts';

/**
 * For work with the metadata database during which other servers are asked, by `others`. Otherwise their errors
 * would be taken for errors of the metadata server, and the transaction would be repeated.
 */
export async function withOthers<T>(
  run: (others: <R>(ask: () => Promise<R>) => Promise<R>) => Promise<T>,
): Promise<T> {
  const failures: unknown[] = [];
  try {
    return await run(async (ask) => {
      try {
        return await ask();
      } catch (error) {
        failures.push(error);
        throw new KlusterError('internal', errorText(error));
      }
    });
  } catch (error) {
    throw failures.length > 0 ? failures[0] : error;
  }
}
