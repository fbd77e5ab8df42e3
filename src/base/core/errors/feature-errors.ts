import { backupErrors } from './backup-errors.ts';
import { fleetFileErrors } from './fleet-file-errors.ts';
import { importErrors } from './import-errors.ts';
import { copyErrors, moveErrors } from './move-errors.ts';
import { standbyErrors } from './standby-errors.ts';

/** Part of the catalogue: the errors of all features. */
export const featureErrors = {
  ...backupErrors,
  ...copyErrors,
  ...fleetFileErrors,
  ...importErrors,
  ...moveErrors,
  ...standbyErrors,
} as const;
