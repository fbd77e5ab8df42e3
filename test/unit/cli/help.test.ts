import { expect, it } from 'vitest';
import { documentedProgram } from '../../../scripts/docs/documented-program.ts';

function printed(...words: string[]): string {
  let text = '';
  const program = documentedProgram();
  for (const command of [program, ...program.commands])
    command.configureOutput({ writeOut: (part) => void (text += part), getOutHelpWidth: () => 80 });
  expect(() => program.parse(words, { from: 'user' })).toThrow(expect.objectContaining({ exitCode: 0 }));
  return text;
}

const namesIn = (help: string) =>
  [...help.matchAll(/^ {2}([a-z][a-z-]*)(?:\|\w+)? {2}/gm)].map(([, name]) => name);

it('the first screen has the everyday commands', () => {
  const screen = printed('--help').split('\n').slice(0, 24).join('\n');
  expect(namesIn(screen)).toEqual(
    expect.arrayContaining(['up', 'status', 'doctor', 'connect', 'create-cluster', 'job']),
  );
});

it('the full help has each command once, under its task', () => {
  const help = printed('--help-all');
  const all = documentedProgram().commands.map((command) => command.name());
  expect(new Set(namesIn(help))).toEqual(new Set(all));
  expect(namesIn(help)).toHaveLength(all.length);
  expect(help).not.toContain('Other:');
  expect(help).toContain('resize-cluster|resize');
});

it.each(['change-table', 'copy-standby-shards', 'promote-rcr', 'find-backups', 'get-cluster-summary'])(
  '%s is left out of the short help, and still explains itself',
  (name) => {
    expect(namesIn(printed('--help'))).not.toContain(name);
    expect(printed(name, '--help')).toContain(`Usage: kluster ${name}`);
  },
);

it('all ways to add shards and fill them stand together', () => {
  const group = printed('--help')
    .split('\n\n')
    .find((part) => part.includes('  add-shards '));
  expect(namesIn(group ?? '')).toEqual(
    expect.arrayContaining(['expand-cluster', 'rebalance', 'split-shard']),
  );
});
