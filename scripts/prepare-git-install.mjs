// @ts-check
/**
 * The `prepare` script. For `npm install git+…`, npm clones the repository and packs it without running `prepack`, so
 * the package is built here. Everywhere else this does nothing.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, lstatSync, mkdirSync, realpathSync, unlinkSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

const root = dirname(dirname(fileURLToPath(import.meta.url)));

/**
 * npm first runs `npm install` in the clone. With `--global` this inner command is global too, and replaces the
 * directory of the package by a link to the clone, which npm deletes at the end.
 */
function removeLinkToClone() {
  const prefix = process.env['npm_config_global_prefix'] ?? process.env['npm_config_prefix'];
  if (prefix === undefined) return;
  const installed = join(prefix, 'lib', 'node_modules', 'kluster');
  const isLink = lstatSync(installed, { throwIfNoEntry: false })?.isSymbolicLink() ?? false;
  if (!isLink || !existsSync(installed) || realpathSync(installed) !== realpathSync(root)) return;
  unlinkSync(installed);
  mkdirSync(installed);
}

const isClone = basename(root).startsWith('git-clone') && basename(dirname(root)) === 'tmp';
/** The inner command runs this script as well. It has this variable, which lists the repositories in preparation. */
const isInner = (process.env['_PACOTE_NO_PREPARE_'] ?? '')
  .split('\n')
  .some((url) => url !== '' && process.env['npm_config_local_prefix'] === root);

if (isClone && !isInner) {
  removeLinkToClone();
  const { status } = spawnSync(process.execPath, [join(root, 'scripts', 'bootstrap.mjs'), 'pack'], {
    stdio: 'inherit',
  });
  process.exitCode = status ?? 1;
}
