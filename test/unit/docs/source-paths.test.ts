import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { packageRoot } from '../../../src/base/system/package-root.ts';
import { defaultMigrationsDirectory } from '../../../src/control/catalog/database/migration-files.ts';

it('the migrations stay where running managers of earlier versions read them', () => {
  expect(defaultMigrationsDirectory()).toBe(join(packageRoot(), 'src/catalog/migrations'));
  expect(readFileSync('package.json', 'utf8')).toContain('"src/catalog/migrations"');
});

it.each(['src', 'compute/src'])('the paths in the comments of %s exist', (root) => {
  const named = readdirSync(root, { recursive: true, encoding: 'utf8' })
    .filter((name) => /\.(?:ts|c|h)$/.test(name))
    .flatMap(
      (name) =>
        readFileSync(join(root, name), 'utf8').match(/(?<![\w/.])(?:compute\/)?src\/[\w/.-]*\w/g) ?? [],
    );
  expect(named).not.toEqual([]);
  expect(named.filter((path) => !existsSync(path))).toEqual([]);
});
