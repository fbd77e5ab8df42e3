import { KlusterError } from '../../base/core/errors/kluster-error.ts';
import { unknownVersion } from '../../base/engines/installed.ts';
import type { InstanceRecord } from '../instance-record.ts';
import { capabilityOf } from './engines.ts';
import type { InstanceOptions } from './instance-options.ts';

/** An instance keeps the version of its engine until a manager changes it. These functions do not save the record. */

type Versioned = Pick<InstanceOptions, 'record' | 'engine'>;

/** Undefined for a new instance that takes the newest version. */
export const pinOf = (record: InstanceRecord): string | undefined =>
  record.isPinned === true ? record.engineVersion : undefined;

export function pin(record: InstanceRecord, version: string): void {
  record.engineVersion = version;
  record.isPinned = version !== unknownVersion;
}

/** Earlier versions of Kluster started whatever was installed, and did not always record it. */
export async function pinToData({ record, engine }: Versioned): Promise<void> {
  if (record.isPinned === true || record.phase === 'creating') return;
  pin(record, (await engine.versions?.ofData()) ?? record.engineVersion);
}

/**
 * Lets the next start open the data with another version.
 * @throws KlusterError agent_refused unless the instance is stopped, engine_missing, version_mismatch
 */
export async function repin({ record, engine }: Versioned, version: string, runs: boolean): Promise<void> {
  if (pinOf(record) === version) return;
  const versions = capabilityOf(engine, 'versions');
  if (runs || record.desired !== 'stopped' || record.phase !== 'created') {
    throw new KlusterError('agent_refused', `${record.instanceId} must be stopped to change its version`);
  }
  await versions.requireInstalled(version);
  const refusal = versions.refusal((await versions.ofData()) ?? record.engineVersion, version);
  if (refusal !== null) throw new KlusterError('version_mismatch', `${record.instanceId}: ${refusal}`);
  pin(record, version);
}

/**
 * For an instance whose data will be deleted.
 * @throws KlusterError engine_missing
 */
export async function pinWithoutData({ record, engine }: Versioned, version: string): Promise<void> {
  await capabilityOf(engine, 'versions').requireInstalled(version);
  pin(record, version);
}
