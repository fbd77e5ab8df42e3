import type { Command, Help } from 'commander';
import type { Feature } from './feature.ts';
import { flagName } from './job-flags.ts';

/** By task, in the order of the help. Features add their commands to these headings, or bring their own. */
const groups: Readonly<Record<string, string>> = {
  Everyday: 'up down status doctor console connect url create-cluster cluster job',
  Monitor:
    'diagnostics set-alarm-target list-alarm-targets delete-alarm-target update-prometheus mysqld-exporter postgres-exporter',
  'Back up and restore': 'dump list-definitions',
  'Grow and shrink':
    'add-shards delete-shard add-nodes delete-node add-comps delete-comp resize-cluster set-poolers delete-cluster',

  'Fail over and repair':
    'manual-switch failover-drill rebuild-node rebuild-comp control-instance set-noswitch list-noswitch del-noswitch accept-lost-writes',
  'Import and standby': '',
  Settings:
    'set-cluster-variable reset-cluster-variable set-variable get-variable set-ro-weight update-shard-degrade-conf update-instance-cgroup rename-cluster',
  Machines: 'machine create-machine update-machine set-machine delete-machine raft-mission',
  Security: 'token audit certificate',
  'Install and update':
    'setup service version upgrade update-cluster uninstall manager agent prepare-xpanel completion',
};

/** `status`, `cluster` and `machine` show the same. */
const secondNames = [
  'get-cluster-summary',
  'get-cluster-detail',
  'get-machine-summary',
  'get-meta-mode',
  'get-meta-summary',
];

/** Longer names push their summary to the right. */
const nameWidth = 23;

/** Call it after all commands have been added, because later ones would inherit this layout. */
export function arrangeHelp(program: Command, features: readonly Feature[]): void {
  const namesOf = (jobs: NonNullable<Feature['unlisted']>): string[] =>
    jobs.map(({ jobType }) => flagName(jobType));
  const headings = new Map([
    ...Object.entries(groups).flatMap(([heading, names]) =>
      names.split(' ').map((name) => [name, heading] as const),
    ),
    ...program.commands
      .filter((command) => command.helpGroup() !== '')
      .map((command) => [command.name(), command.helpGroup()] as const),
    ...features.flatMap(({ heading, missions = [], immediateJobs = [] }) =>
      namesOf([...missions, ...immediateJobs]).map((name) => [name, heading] as const),
    ),
    ...secondNames.map((name) => [name, 'Monitor'] as const),
  ]);
  const hidden = new Set([...secondNames, ...features.flatMap(({ unlisted = [] }) => namesOf(unlisted))]);
  const order = [...headings.keys()];

  const formatHelp = (_program: Command, help: Help): string => {
    const item = (term: string, text: string): string =>
      help.formatItem(term, Math.max(nameWidth, term.length), text, help);
    const sections = new Map(Object.keys(groups).map((heading): [string, string[]] => [heading, []]));
    const commands = program.commands.filter((command) => !hidden.has(command.name()));
    for (const command of commands.toSorted((a, b) => order.indexOf(a.name()) - order.indexOf(b.name()))) {
      const heading = headings.get(command.name()) ?? 'Other';
      sections.set(heading, [
        ...(sections.get(heading) ?? []),
        item(
          [command.name(), ...(hidden.size === 0 ? command.aliases() : [])].join('|'),
          help.subcommandDescription(command),
        ),
      ]);
    }
    sections.set(
      'Options',
      help
        .visibleOptions(program)
        .map((option) => item(help.optionTerm(option), help.optionDescription(option))),
    );
    return [
      `Usage: ${help.commandUsage(program)}`,
      '',
      program.description(),
      '`kluster help <command>` explains one command; `kluster --help-all` lists all.',
      '',
      ...[...sections].flatMap(([heading, items]) => help.formatItemList(`${heading}:`, items, help)),
    ].join('\n');
  };
  program
    .configureHelp({ formatHelp })
    .option('--help-all', 'also list the jobs that the manager starts, and second names')
    .on('option:help-all', () => {
      hidden.clear();
      program.help();
    });
}
