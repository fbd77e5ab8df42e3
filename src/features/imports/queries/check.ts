import type { DoctorCheck } from '../../../control/queries/doctor/check.ts';
import { defineFindings } from '../../../control/queries/doctor/findings.ts';
import { troubledImports } from './list-imports.ts';

const finding = defineFindings({
  import_stopped: 'Run kluster import cancel, remove the cause, and start the import again.',
  import_waiting:
    'The import continues by itself when the cause is removed. kluster import update changes the address or the password of the source.',
});

export const importsCheck: DoctorCheck = {
  async run({ catalog }, _facts, { signal }) {
    const all = await catalog.database.read((sql) => catalog.imports.watched(sql), signal);
    return {
      findings: troubledImports(all).map(
        ({ is_stopped: isStopped, cluster_id: cluster, database, message }) =>
          finding(
            isStopped ? 'import_stopped' : 'import_waiting',
            `cluster ${String(cluster)} database ${database}`,
            message,
          ),
      ),
    };
  },
};
