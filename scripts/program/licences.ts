import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describePackage, packageOf, packagesOf } from './packages.ts';

/** Names, versions and licences of the packages that these modules belong to. */
export async function licencesOf(modules: readonly string[]): Promise<string> {
  const texts = await Promise.all(packagesOf(modules).map(licenceOf));
  const notices = new Set(
    (await Promise.all(modules.filter((one) => packageOf(one) !== undefined).map(noticesIn))).flat(),
  );
  const inFiles = ['## Notices in the files of these packages', ...[...notices].toSorted()].join('\n\n');
  return `The program includes these packages:\n\n${texts.toSorted().join('\n')}\n${inFiles}\n`;
}

/** The program has no comments, and some packages include the work of others. */
async function noticesIn(module: string): Promise<readonly string[]> {
  const comments = (await readFile(module, 'utf8')).match(/\/\*[!*][^]*?\*\/|^\/\/[! ].*$/gm) ?? [];
  return comments.filter((comment) => /^..!|@license|@preserve|copyright/i.test(comment));
}

async function licenceOf(directory: string): Promise<string> {
  const { name, version, license = 'see below' } = await describePackage(directory);
  const files = (await readdir(directory)).filter((file) => /^(?:licen[cs]e|copying|notice)/i.test(file));
  const contents = await Promise.all(files.map((file) => readFile(join(directory, file), 'utf8')));
  return [`## ${name} ${version} (${license})`, ...contents, ''].join('\n\n');
}
