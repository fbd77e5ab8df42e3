import { backupCases } from './backup-cases.ts';
import { clusterCases } from './cluster-cases.ts';
import { machineCases } from './machine-cases.ts';
import { metadataCases } from './metadata-cases.ts';
import type { MissionCase } from './mission-case.ts';
import { proxyCases } from './proxy-cases.ts';
import { updateCases } from './update-cases.ts';

/** Number of machines for a sweep; the last one has no nodes at first. */
export const sweepMachines = 4;

/**
 * Every job type with steps at least once, in an order in which each case can run. Job types with different
 * steps for different parameters or HA modes have several cases. A unit test fails if a mission has no case.
 */
export const missionCases: readonly MissionCase[] = [
  ...machineCases,
  ...backupCases,
  ...clusterCases('rbr'),
  ...clusterCases('mgr'),
  ...proxyCases,
  ...metadataCases,
  ...updateCases,
];

/**
 * They need what a sweep has not: a second installation, a running statement (`long/rewrites`), a source database
 * (`long/import`), or machines that may go (`long/machines/killed-maintenance`).
 */
export const testedElsewhere = [
  'drain_machine',
  'return_machine',
  'replace_machine',
  'import_backups',
  'create_rcr',
  'modify_rcr',
  'delete_rcr',
  'manualsw_rcr',
  'promote_rcr',
  'return_rcr',
  'copy_standby_shards',
  'change_table',
  'check_import',
  'import_database',
  'compare_import',
  'cut_over_import',
  'return_import',
  'finish_import',
  'cancel_import',
  'rcr_drill',
];
