import type { Catalog } from '../catalog/catalog.ts';
import type { Token } from '../catalog/trust/tokens.ts';
import { isDeadlineError, withDeadline } from '../../base/core/abort.ts';
import { KlusterError } from '../../base/core/errors/kluster-error.ts';
import type { TokenDirectory } from '../http/options.ts';

/** In ms; a token that another manager has revoked may still be accepted here for this time. */
const freshMs = 2000;
const readMs = 1000;

/**
 * Caches the tokens of the catalog. So a request needs no query, and works while the metadata server is down.
 */
export function tokenDirectory(source: { readonly catalog: Catalog }): TokenDirectory {
  let known: readonly Token[] | undefined;
  let readAt = Number.NEGATIVE_INFINITY;
  let reading: Promise<void> | undefined;

  async function read(): Promise<void> {
    const { database, tokens } = source.catalog;
    const began = performance.now();
    try {
      known = await withDeadline(readMs, undefined, (signal) =>
        database.read((sql) => tokens.list(sql), signal),
      );
    } catch (error) {
      // The cached tokens are still valid: no manager can revoke one while the metadata cannot be reached.
      if (known === undefined || !(error instanceof KlusterError || isDeadlineError(error))) throw error;
    }
    readAt = began;
  }

  async function fresh(): Promise<readonly Token[]> {
    if (known === undefined || performance.now() - readAt > freshMs)
      await (reading ??= read().finally(() => {
        reading = undefined;
      }));
    return known ?? [];
  }

  async function changed<T>(change: Promise<T>): Promise<T> {
    const result = await change;
    // A read that began before the change may have missed it.
    await reading?.catch(() => undefined);
    readAt = Number.NEGATIVE_INFINITY;
    return result;
  }

  return {
    async find(sha256) {
      const token = (await fresh()).find((one) => one.sha256 === sha256);
      const isValid =
        token !== undefined && (token.expiresAt === null || token.expiresAt.getTime() > Date.now());
      if (!isValid) return undefined;
      const { name, role, clusters } = token;
      return { name, role, revocable: sha256, ...(clusters !== null && { clusters }) };
    },
    list() {
      const { database, tokens } = source.catalog;
      return database.read((sql) => tokens.list(sql));
    },
    async create(token) {
      const { database, tokens } = source.catalog;
      await changed(database.write((sql) => tokens.add(sql, token)));
    },
    async revoke(name) {
      const { database, tokens } = source.catalog;
      const wasThere = await changed(database.write((sql) => tokens.remove(sql, name)));
      if (!wasThere) throw new KlusterError('token_not_found', `there is no token ${name}`);
    },
  };
}
