import { copyFile, mkdir, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { gzipSync } from 'node:zlib';
import Type from 'typebox';
import Value from 'typebox/value';
import { completionScript, type Shell } from '../../src/control/cli/completion.ts';
import { documentedProgram } from '../docs/documented-program.ts';
import { findOriginalPostgres } from '../../src/base/engines/installation/installation.ts';
import { packagedRoot } from '../../src/base/system/package-root.ts';
import { runOrFail } from '../../src/control/setup/run-program.ts';
import { writeProgramSbom } from '../sbom/sbom.ts';
import { architectureOfThisMachine, whileStaging } from './staging.ts';
import { writeDeb } from './deb-file.ts';
import { extensionPackage } from './extension-package.ts';
import { manPage } from './man-page.ts';
import { nodeComponent, nodeDepends, unpackNode } from './node-runtime.ts';

const description = `Kluster turns Linux machines into distributed SQL clusters and keeps them running.
Applications connect to PostgreSQL servers; the rows are stored in groups of
replicated MySQL servers. \`kluster up\` installs both, and creates a first cluster.`;

const completions: Readonly<Record<Shell, string>> = {
  bash: 'usr/share/bash-completion/completions/kluster',
  zsh: 'usr/share/zsh/vendor-completions/_kluster',
  fish: 'usr/share/fish/vendor_completions.d/kluster.fish',
};

const Manifest = Type.Object({ version: Type.String() });

const nodeFile = `${packagedRoot}/node`;

/** Removing the package stops nothing. */
const prerm = `#!/bin/sh
set -e
if [ "$1" = remove ] && grep -qs '^${nodeFile}' /proc/[0-9]*/cmdline; then
  echo 'The database servers of Kluster continue to run. Install the package again to manage or remove them.'
fi
`;

async function write(root: string, path: string, content: string | Uint8Array): Promise<void> {
  const file = join(root, path);
  await mkdir(dirname(file), { recursive: true });
  await writeFile(file, content);
}

/** Unpacks the npm package, whose files are in the directory `package`, and lets it run on its own Node.js. */
async function addProgram(root: string, npmPackage: string): Promise<void> {
  const target = join(root, packagedRoot);
  await mkdir(target, { recursive: true });
  const command = ['tar', '--extract', '--strip-components=1', `--file=${npmPackage}`] as const;
  await runOrFail([...command, `--directory=${target}`], 'Check for a full disk.');
  // Types for programs that import the npm package.
  await rm(join(target, 'dist/src'), { recursive: true, force: true });
  const program = join(target, 'bin/kluster');
  await writeFile(program, (await readFile(program, 'utf8')).replace(/^#!.*/, `#!${nodeFile}`));
  await mkdir(join(root, 'usr/bin'), { recursive: true });
  await symlink(`..${packagedRoot.replace(/^\/usr/, '')}/bin/kluster`, join(root, 'usr/bin/kluster'));
}

async function addDocuments(root: string): Promise<void> {
  const program = documentedProgram();
  for (const shell of ['bash', 'zsh', 'fish'] as const)
    await write(root, completions[shell], completionScript(program, shell));
  await write(root, 'usr/share/man/man1/kluster.1.gz', gzipSync(manPage(program), { level: 9 }));
}

/** The package `kluster`, made from an npm package. @returns its file */
export async function buildProgramPackage(npmPackage: string, output: string): Promise<string> {
  return whileStaging(async (root, temporary) => {
    const architecture = await architectureOfThisMachine();
    await addProgram(root, npmPackage);
    await addDocuments(root);
    const node = await unpackNode(architecture, temporary);
    await copyFile(node.program, join(root, nodeFile));
    const documents = join(root, 'usr/share/doc/kluster');
    await mkdir(documents, { recursive: true });
    await copyFile(join(root, packagedRoot, 'LICENSE'), join(documents, 'copyright'));
    await copyFile(node.licence, join(documents, 'copyright.nodejs'));
    const { version } = Value.Parse(
      Manifest,
      JSON.parse(await readFile(join(root, packagedRoot, 'package.json'), 'utf8')),
    );
    await writeProgramSbom(join(root, packagedRoot, 'dist'), version, [nodeComponent]);
    const control = {
      name: 'kluster',
      version,
      architecture,
      depends: nodeDepends,
      fields: { Suggests: extensionPackage(await findOriginalPostgres()) },
      summary: 'distributed SQL clusters on MySQL and PostgreSQL',
      description,
      prerm,
    };
    return writeDeb(root, control, output);
  });
}
