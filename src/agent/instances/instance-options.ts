import type { Logger } from 'pino';
import type { InstanceView } from '../../base/core/agent-protocol.ts';
import type { EngineInstance } from '../../base/engines/engine.ts';
import type { CgroupDriver } from '../cgroup/driver.ts';
import type { InstanceRecord, RecordStore } from '../instance-record.ts';

/** What the supervision of one instance works with. */
export interface InstanceOptions {
  readonly record: InstanceRecord;
  readonly engine: EngineInstance;
  readonly store: RecordStore;
  readonly cgroup: CgroupDriver | null;
  readonly logger: Logger;
  /** Called immediately after every change. */
  changed(view: InstanceView): void;
}
