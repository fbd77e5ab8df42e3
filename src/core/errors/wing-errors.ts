import { backupErrors } from '../../backups/core/errors/backup-errors.ts';
import { importErrors } from '../../imports/core/errors/import-errors.ts';
import { copyErrors, moveErrors } from '../../moves/core/errors/move-errors.ts';
import { standbyErrors } from '../../standby/core/errors/standby-errors.ts';

/** Part of the catalogue: the errors of all wings. */
export const wingErrors = {
  ...backupErrors,
  ...copyErrors,
  ...importErrors,
  ...moveErrors,
  ...standbyErrors,
} as const;
