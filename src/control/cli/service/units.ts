import { KlusterError } from '../../../base/core/errors/kluster-error.ts';

export type ServerRole = 'manager' | 'agent';

/** In the order of their start: the manager can do nothing without an agent. */
export const serverRoles: readonly ServerRole[] = ['agent', 'manager'];

export type Program = readonly [node: string, file: string];

export interface Service {
  readonly role: ServerRole;
  /** Directory of the home. */
  readonly home: string;
  readonly logFile: string;
  /** Node.js, the file `bin/kluster`, and its arguments. */
  readonly command: readonly string[];
  /** Where engines are, unless that is the usual place. */
  readonly engines: string | undefined;
}

export const unitName = (role: ServerRole): string => `kluster-${role}.service`;

/** In a unit file, a percent sign begins a specifier; see systemd.unit(5). */
function literal(text: string): string {
  if (!/["\\\n\r]/.test(text)) return text.replaceAll('%', '%%');
  throw new KlusterError(
    'configuration',
    `services cannot have quotation marks, backslashes or line ends: ${text}`,
  );
}

const word = (text: string): string => `"${literal(text)}"`;

/** In a command line, a dollar sign begins a variable; see systemd.service(5). */
const commandWord = (text: string): string => word(text).replaceAll('$', '$$$$');

/** systemd ignores keys that begin with X-. */
const homeKey = 'X-Kluster-Home';

/**
 * The text of a unit file.
 *
 * Database servers and etcd are children of these services, and have to continue when a service ends. So systemd stops
 * only the main process. It does not stop the service when the kernel kills a child because memory is short, and does
 * not limit the number of threads.
 * @throws KlusterError configuration if a path has characters with a meaning in unit files
 */
export function unitText({ role, home, logFile, command, engines }: Service): string {
  const after = [
    'network-online.target',
    'remote-fs.target',
    ...(role === 'manager' ? [unitName('agent')] : []),
  ];
  return `[Unit]
Description=Kluster ${role}
Wants=network-online.target
After=${after.join(' ')}
RequiresMountsFor=${word(home)}
StartLimitIntervalSec=0

[Service]
ExecStart=${command.map(commandWord).join(' ')}
${engines === undefined ? '' : `Environment=${word(`KLUSTER_ENGINES=${engines}`)}\n`}Restart=always
RestartSec=1
KillMode=process
OOMPolicy=continue
TasksMax=infinity
StandardOutput=append:${literal(logFile)}
StandardError=inherit
${homeKey}=${home}

[Install]
WantedBy=multi-user.target
`;
}

/** The home that a unit file serves; undefined if the unit is none of ours. */
export function homeOfUnit(text: string): string | undefined {
  return new RegExp(`^${homeKey}=(.*)$`, 'm').exec(text)?.[1];
}

const programPattern = /^ExecStart="([^"]*node[^"/]*)" "(\/[^"]*)"(?= "(?:agent|manager)")/m;

/** Node.js and the file `bin/kluster` that a unit file runs; undefined if it was not written by `unitText`. */
export function programOfUnit(text: string): Program | undefined {
  const [node, file] = (programPattern.exec(text) ?? [])
    .slice(1)
    .map((written) => written.replaceAll(/([%$])\1/g, '$1'));
  return node === undefined || file === undefined ? undefined : [node, file];
}

/** The same unit with another program. */
export const withProgram = (text: string, program: Program): string =>
  text.replace(programPattern, () => `ExecStart=${program.map(commandWord).join(' ')}`);
