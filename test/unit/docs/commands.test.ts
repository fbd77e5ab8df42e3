import { readdir, readFile } from 'node:fs/promises';
import type { Command } from 'commander';
import { expect, test } from 'vitest';
import { documentedProgram } from '../../../scripts/docs/documented-program.ts';

const program = documentedProgram();

const inDocs = await readdir('docs', { recursive: true });
const pages = ['README.md', ...inDocs.filter((path) => path.endsWith('.md')).map((path) => `docs/${path}`)];

/** The arguments of each `kluster` in the code of a page, up to the end of its command. */
function commandsIn(page: string): readonly string[] {
  const code = page.replaceAll('\\\n', ' ').matchAll(/^```.*?^```$|`[^`\n]+`/gms);
  return Array.from(code, ([text]) =>
    Array.from(text.matchAll(/(?<=^|[\s`(/])kluster ([^`|)>;&#\n]+)/g), ([, words = '']) => words.trim()),
  ).flat();
}

/** The first word that is neither a command nor an option where it stands. */
function unknownWord(line: string): string | undefined {
  const path: [Command, ...Command[]] = [program];
  let isValue = false;
  for (const word of line.split(/\s+/)) {
    const [command] = path;
    if (word === '--' || word === '"$@"') return undefined;
    if (isValue) isValue = false;
    else if (word.startsWith('--')) {
      // `kluster import --from …` is short for `kluster import start --from …`.
      if (command.name() === 'import' && command.commands[0] !== undefined) path.unshift(command.commands[0]);
      const option = path
        .flatMap(({ options }) => options)
        .find(({ long, short }) => long === word || short === word);
      if (option === undefined && word !== '--help') return word;
      isValue = option?.required === true;
    } else if (command.commands.length > 0) {
      const next = command.commands.find((each) => each.name() === word);
      if (next === undefined) return word;
      path.unshift(next);
    }
  }
  return undefined;
}

test.each(pages)('%s names only commands and options that exist', async (path) => {
  const wrong = commandsIn(await readFile(path, 'utf8')).flatMap((line) => {
    const word = unknownWord(line);
    return word === undefined ? [] : [`${word} in: kluster ${line}`];
  });
  expect(wrong).toEqual([]);
});

test('a wrong command or option is found', () => {
  expect(
    commandsIn('`kluster stat`, kluster\n```sh\nx | kluster up \\\n  --no-cluster # all\n```\n'),
  ).toEqual(['stat', 'up    --no-cluster']);
  expect(unknownWord('stat')).toBe('stat');
  expect(unknownWord('--home /x job list --limits 3')).toBe('--limits');
  expect(unknownWord('--home /x job list --limit 3')).toBeUndefined();
});
