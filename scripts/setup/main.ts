import { installParts } from '../../src/control/setup/install-parts.ts';
import { allParts, missing, type Part, type PartState } from '../../src/control/setup/parts.ts';
import { hasNewerPostgres, installNewerPostgres } from './newer-postgres.ts';
import { hasOlderMysql, installOlderMysql } from './older-mysql.ts';
import { installTestPackages, missingTestPackages } from './test-tools.ts';
import { hasUnpackedTool, installUnpackedTool, unpackedTools } from './unpacked-tools.ts';

/**
 * Installs everything before `npm test`: the parts that Kluster needs, and the tools for tests and benchmarks. With
 * `--long` also the tools that only `npm run test:long` needs.
 */

const withoutIt = 'Tests that use it will fail, the others run.';
const there: PartState = { isComplete: true, text: 'there' };

const isForLongTests = process.argv.includes('--long');
const onlyForLongTests: ReadonlySet<string> = new Set(['prometheus']);

const testTools: readonly Part[] = [
  {
    name: 'packages of the tests',
    present: async () => {
      const names = await missingTestPackages();
      return names.length === 0 ? there : { isComplete: false, text: `${names.join(', ')} missing` };
    },
    install: async () => {
      await installTestPackages();
      return there.text;
    },
    withoutIt,
  },
  ...unpackedTools
    .filter((tool) => isForLongTests || !onlyForLongTests.has(tool))
    .map((tool): Part => ({
      name: `${tool} of the tests`,
      present: async () => ((await hasUnpackedTool(tool)) ? there : missing),
      install: async () => {
        if (!(await hasUnpackedTool(tool))) await installUnpackedTool(tool);
        return there.text;
      },
      withoutIt,
    })),
];

const longTestTools: readonly Part[] = [
  {
    name: 'newer PostgreSQL of the tests',
    present: async () => ((await hasNewerPostgres()) ? there : missing),
    install: async () => {
      await installNewerPostgres();
      return there.text;
    },
    withoutIt,
  },
  {
    name: 'older MySQL of the tests',
    present: async () => ((await hasOlderMysql()) ? there : missing),
    install: async () => {
      await installOlderMysql();
      return there.text;
    },
    withoutIt,
  },
];

const tools = isForLongTests ? [...testTools, ...longTestTools] : testTools;
const parts = [...allParts({ ownPostgres: false }), ...tools];
process.exitCode = (await installParts(parts, { onlyMissing: false })) ? 0 : 1;
