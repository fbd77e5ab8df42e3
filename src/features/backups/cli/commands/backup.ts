import type { Command } from 'commander';
import { addJobTypeCommand } from '../../../../control/cli/commands/job-types.ts';
import type { CliContext } from '../../../../control/cli/context.ts';
import { findBackupsJob } from '../../missions/backup/find.ts';
import { importBackups } from '../../missions/backup/import.ts';

export function addBackupCommands(program: Command, context: CliContext): void {
  const group = program
    .command('backup')
    .description('Find backups in a backup storage, also those of a lost installation');
  addJobTypeCommand(group, 'list', findBackupsJob, context);
  addJobTypeCommand(group, 'import', importBackups, context);
}
