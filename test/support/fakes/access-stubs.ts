import type { Token } from '../../../src/control/catalog/trust/tokens.ts';
import { KlusterError } from '../../../src/base/core/errors/kluster-error.ts';
import type { AuditEntryJson } from '../../../src/base/core/api/rest-types.ts';
import type { AuditLog, TokenDirectory } from '../../../src/control/http/options.ts';

/** Keeps tokens in memory. */
export function tokenStub(): TokenDirectory {
  const known = new Map<string, Token>();
  return {
    async find(sha256) {
      const token = [...known.values()].find((one) => one.sha256 === sha256);
      if (token === undefined) return undefined;
      const { name, role, clusters } = token;
      return { name, role, revocable: sha256, ...(clusters !== null && { clusters }) };
    },
    list: async () => [...known.values()],
    create: async (token) => void known.set(token.name, { ...token, createdAt: new Date() }),
    async revoke(name) {
      if (!known.delete(name)) throw new KlusterError('token_not_found', `there is no token ${name}`);
    },
  };
}

/** Keeps entries in memory, newest first. */
export function auditStub(): AuditLog {
  const entries: AuditEntryJson[] = [];
  return {
    record: async (entry) => void entries.unshift({ id: entries.length + 1, ...entry }),
    list: async ({ limit }) => entries.slice(0, limit),
    verify: async () => ({ rows: entries.length, first_wrong: null }),
  };
}
