import type { Feature } from '../../control/cli/feature.ts';
import { startWatches } from '../../control/manager/repeat-in-term.ts';
import { addImportCommands } from './cli/commands/import.ts';
import { importAlarms } from './manager/alarms.ts';
import { watchImports, importReaders } from './manager/import-watch.ts';
import { checkImport } from './missions/check-import.ts';
import { cancelImport, finishImport } from './missions/end-import.ts';
import { compareImport } from './missions/follow-steps.ts';
import { importDatabase } from './missions/import-database.ts';
import { cutOverImport, returnImport } from './missions/switch-import.ts';
import { updateImport } from './missions/update-import.ts';
import { importsCheck } from './queries/check.ts';
import { listImports } from './queries/list-imports.ts';
import { importGauges } from './queries/metrics.ts';

const missions = [
  checkImport,
  importDatabase,
  compareImport,
  cutOverImport,
  returnImport,
  finishImport,
  cancelImport,
];
const immediateJobs = [listImports, updateImport];

export const importsFeature: Feature = {
  heading: 'Import and standby',
  missions,
  immediateJobs,
  checks: [importsCheck],
  metrics: [importGauges],
  alarms: [importAlarms],
  logReaders: [importReaders],
  loops: [(term) => startWatches(watchImports(term, term.services), term.resources)],
  commands: [addImportCommands],
  unlisted: [...missions, ...immediateJobs],
};
