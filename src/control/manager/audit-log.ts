import type { Logger } from 'pino';
import type { AuditEntry } from '../catalog/history/audit.ts';
import type { Catalog } from '../catalog/catalog.ts';
import { errorText } from '../../base/core/errors/kluster-error.ts';
import type { AuditLog } from '../http/options.ts';

const mostAtOnce = 200;

/** Writes entries in order. Entries that arrive during a write are written together by the next one. */
export function auditLog(source: { readonly catalog: Catalog }, logger: Logger): AuditLog {
  let waiting: AuditEntry[] = [];
  let writing: Promise<void> = Promise.resolve();

  async function write(): Promise<void> {
    const entries = waiting.slice(0, mostAtOnce);
    waiting = waiting.slice(mostAtOnce);
    if (entries.length === 0) return;
    const { database, audit } = source.catalog;
    try {
      await database.write((sql) => audit.append(sql, entries));
    } catch (error) {
      // The audited request has already run or been refused, so a failed write is only logged.
      logger.error({ entries, reason: errorText(error) }, 'not written to the audit log');
    }
  }

  return {
    record(entry) {
      waiting.push(entry);
      writing = writing.then(write);
      return writing;
    },
    list(query) {
      const { database, audit } = source.catalog;
      return database.read((sql) => audit.list(sql, query));
    },
    verify(signal) {
      const { database, audit } = source.catalog;
      return database.read((sql) => audit.verify(sql), signal);
    },
  };
}
