import type { DoctorCheck } from './check.ts';
import { defineFindings } from './findings.ts';

const finding = defineFindings({
  saved_transactions:
    'These files may be the only copy of their transactions, so Kluster never deletes them. Read them, apply what you need, and then move or delete them.',
  audit_log_unlimited:
    'Export the entries that you need, and set retention.auditDays in config.json of each manager. 0 keeps them for ever, without this notice.',
});

/** About 300 MB. */
const manyEntries = 1_000_000;

/** Names what grows until an operator decides about it. */
export const keptRecordsCheck: DoctorCheck = {
  isSlow: true,
  async run({ catalog, auditDays }, { agents }, { signal }) {
    const notices = agents.flatMap(({ hostaddr, answer }) =>
      (answer?.strays.saved ?? []).map(({ directory, count, bytes, names }) => {
        const more = count > names.length ? ` and ${String(count - names.length)} more` : '';
        const why = `${directory} has ${String(Math.ceil(bytes / 1024))} KiB of transactions that their shards lacked: ${names.join(', ')}${more}`;
        return finding('saved_transactions', `machine ${hostaddr}`, why);
      }),
    );
    const entries =
      auditDays === undefined ? await catalog.database.peek((sql) => catalog.audit.count(sql), signal) : 0;
    if (entries >= manyEntries)
      notices.push(
        finding(
          'audit_log_unlimited',
          'audit log',
          `it has ${String(entries)} entries, and none is ever deleted`,
        ),
      );
    return { findings: [], notices };
  },
};
