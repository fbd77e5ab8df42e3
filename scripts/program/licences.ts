import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import Type from 'typebox';
import Value from 'typebox/value';

const description = Type.Object({
  name: Type.String(),
  version: Type.String(),
  license: Type.Optional(Type.String()),
});
/** Its group is the directory of the package. */
const packageOf = /^(.*\/node_modules\/(?:@[^/]+\/)?[^/]+)\//;

/** Names, versions and licences of the packages that these modules belong to. */
export async function licencesOf(modules: readonly string[]): Promise<string> {
  const directories = new Set(modules.flatMap((module) => packageOf.exec(module)?.[1] ?? []));
  const texts = await Promise.all([...directories].map(licenceOf));
  const notices = new Set(
    (await Promise.all(modules.filter((one) => packageOf.test(one)).map(noticesIn))).flat(),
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
  const text: unknown = JSON.parse(await readFile(join(directory, 'package.json'), 'utf8'));
  const { name, version, license = 'see below' } = Value.Parse(description, text);
  const files = (await readdir(directory)).filter((file) => /^(?:licen[cs]e|copying|notice)/i.test(file));
  const contents = await Promise.all(files.map((file) => readFile(join(directory, file), 'utf8')));
  return [`## ${name} ${version} (${license})`, ...contents, ''].join('\n\n');
}
