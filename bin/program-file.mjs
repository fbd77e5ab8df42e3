// @ts-check
import { statSync } from 'node:fs';

/** @param {string} path relative to `dist/` */
const inDist = (path) => new URL(`../dist/${path}`, import.meta.url);
/** @param {string} path */
const changedAt = (path) => statSync(inDist(path), { throwIfNoEntry: false })?.mtimeMs ?? 0;

/**
 * The program in a few files, which starts fast. In a checkout that was compiled after these files were made, the
 * compiled modules themselves.
 */
export function programFile() {
  const isCurrent = changedAt('program/kluster.js') > changedAt('.tsbuildinfo');
  return inDist(isCurrent ? 'program/kluster.js' : 'src/main/cli.js').href;
}
