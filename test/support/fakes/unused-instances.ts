import { Instances } from '../../../src/agent/instances/instances.ts';

/** For operations that touch no server of their agent. Its methods throw. */
export const unusedInstances: Instances = Object.create(Instances.prototype);
