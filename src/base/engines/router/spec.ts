import { join } from 'node:path';
import Type, { type Static } from 'typebox';
import type { InstanceId } from '../../core/ids.ts';
import { instanceFields, ipAddress, portNumber } from '../instance-spec.ts';

/** What an agent must be told to make a proxy. Its one account has the purpose `proxy`. */
export const routerSpec = Type.Object({
  engine: Type.Literal('router'),
  ...instanceFields,
  /** The servers of the shard when the proxy was made. It learns of later ones from these. */
  members: Type.Array(Type.Object({ hostaddr: ipAddress, port: portNumber }), { minItems: 1, maxItems: 256 }),
});

export type RouterInstanceSpec = Readonly<Static<typeof routerSpec>>;

/** Where a proxy keeps what. */
export interface RouterLayout {
  readonly directory: string;
  readonly configuration: string;
  /** The servers that the proxy knows; it writes this file itself. */
  readonly state: string;
  readonly keyring: string;
  readonly masterKey: string;
  readonly log: string;
}

export function routerLayout(id: InstanceId, datadir: string): RouterLayout {
  const directory = join(datadir, id);
  return {
    directory,
    configuration: join(directory, 'router.conf'),
    state: join(directory, 'state.json'),
    keyring: join(directory, 'keyring'),
    masterKey: join(directory, 'master.key'),
    log: join(directory, 'router.log'),
  };
}
