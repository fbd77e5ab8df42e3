import { machine } from 'node:os';
import type { InstanceView } from '../../base/core/agent-protocol.ts';
import type { EngineInstance } from '../../base/engines/engine.ts';
import type { InstanceRecord } from '../instance-record.ts';
import { sizeOf } from './instance-size.ts';

/** The part of the view that comes from the record and the engine; the rest is the current state. */
export function recordedView(
  record: InstanceRecord,
  engine: EngineInstance,
): Omit<InstanceView, 'state' | 'pid' | 'warnings' | 'health' | 'standing' | 'disk'> {
  const { instanceId, spec, desired, restarts, lastExit, engineVersion, remadeBy, cpuLimit } = record;
  return {
    instanceId,
    engine: engine.engine,
    engineVersion,
    hostaddr: spec.hostaddr,
    port: spec.port,
    desired,
    datadir: engine.datadir,
    logFile: engine.logFile,
    restarts,
    lastExit,
    remadeBy: remadeBy ?? null,
    labels: spec.labels,
    cpuLimit,
    architecture: machine(),
    size: sizeOf(spec),
  };
}
