import { join } from 'node:path';
import { connect } from 'node:net';
import { once } from 'node:events';
import Type from 'typebox';
import type { EngineInstance } from '../../../src/base/engines/engine.ts';
import { defineEngine, type InstanceInput } from '../../../src/base/engines/engine-kind.ts';
import { instanceFields } from '../../../src/base/engines/instance-spec.ts';
import { Installed } from '../../../src/base/engines/installed.ts';
import { replaceFile } from '../../../src/base/system/replace-file.ts';

const relaySpec = Type.Object({
  engine: Type.Literal('relay'),
  ...instanceFields,
  /** Port of the server that gets the forwarded connections, on the same address. */
  target: Type.Integer(),
});
export type RelaySpec = Type.Static<typeof relaySpec>;

const program = ({ hostaddr, port, target }: RelaySpec): string => `
  const { connect, createServer } = require('node:net');
  createServer((client) => {
    const server = connect(${String(target)}, ${JSON.stringify(hostaddr)});
    for (const end of [client, server]) end.on('error', () => { client.destroy(); server.destroy(); });
    client.pipe(server).pipe(client);
  }).listen(${String(port)}, ${JSON.stringify(hostaddr)});
`;

function relay({ id, spec, user }: InstanceInput<RelaySpec>): EngineInstance {
  const datadir = join(spec.datadir, id);
  const script = join(datadir, 'relay.cjs');
  return {
    engine: 'relay',
    user,
    version: process.versions.node,
    directories: [datadir],
    datadir,
    logFile: join(datadir, 'relay.log'),
    hostaddr: spec.hostaddr,
    ports: [spec.port],
    wildcardPorts: [],
    mark: script,
    stopSignal: 'SIGTERM',
    populate: () => Promise.resolve(),
    configure: () => replaceFile(script, program(spec), user),
    command: () => Promise.resolve({ file: process.execPath, args: [script], env: {} }),
    async probe(signal) {
      const socket = connect({ host: spec.hostaddr, port: spec.port });
      await once(socket, 'connect', { signal }).finally(() => socket.destroy());
    },
    diagnose: () => null,
  };
}

/** A proxy engine without data, accounts or optional features. */
export const relayEngine = defineEngine({
  name: 'relay',
  title: 'Relay',
  systemUser: 'kluster',
  proxy: {
    name: 'relay',
    parameter: 'install_relay',
    purpose: 'for tests',
    remedy: 'install Node.js',
    protocol: 'postgres',
    spec: (common, { port }): RelaySpec => ({ ...common, engine: 'relay', target: port }),
  },
  spec: relaySpec,
  directories: ({ datadir }) => ({ datadir }),
  files: (id, { datadir }) => ({ log: join(datadir, id, 'relay.log'), logFormat: 'lines', settings: [] }),
  atPort: (spec, port) => ({ ...spec, port }),
  open: () => ({
    installed: new Installed(() =>
      Promise.resolve({
        engine: 'relay',
        version: process.versions.node,
        directory: process.execPath,
        command: (file, args) => ({ file, args }),
      }),
    ),
    instance: relay,
  }),
});
