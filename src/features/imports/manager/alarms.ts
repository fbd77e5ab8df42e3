import type { ImportStatus } from '../../../base/core/imports/import-status.ts';
import type { Problem } from '../../../control/catalog/history/alarms.ts';
import { nowhere, type AlarmCheck, type Lasting } from '../../../control/manager/alarms/problems.ts';
import { troubledImports } from '../queries/list-imports.ts';

/** An import that has stopped, or whose changes do not flow. */
function problemOfImport(one: ImportStatus & { readonly message: string }): Problem {
  const { import_id: id, cluster_id: clusterId, message } = one;
  const problem: Lasting = {
    ...nowhere,
    key: `import:${String(id)}:${one.is_stopped ? 'stopped' : 'waits'}`,
    type: 'import_exception',
    level: 'ERROR',
    clusterId,
    info: { cluster_id: String(clusterId), message },
  };
  return problem;
}

export const importAlarms: AlarmCheck = async (catalog, sql) => {
  const imports = troubledImports(await catalog.imports.watched(sql));
  return {
    certain: imports.filter((one) => one.is_stopped).map((one) => problemOfImport(one)),
    suspected: imports.filter((one) => !one.is_stopped).map((one) => problemOfImport(one)),
  };
};
