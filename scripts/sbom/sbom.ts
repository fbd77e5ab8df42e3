import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { readBundled, type Bundled } from '../program/packages.ts';

/** Scanners find the file by its ending. */
const sbomName = 'sbom.cdx.json';
/** The directories of `dist` that have code of other packages. */
const bundles = ['program', 'console'];

/** A component of CycloneDX 1.5. */
export interface Component {
  readonly type: 'application' | 'library';
  readonly name: string;
  readonly version: string;
  /** Scanners look vulnerabilities up by this, or by `cpe`. */
  readonly purl: string;
  readonly cpe?: string;
  readonly licenses?: readonly [{ readonly expression: string }];
}

type Subject = Pick<Bundled, 'name' | 'version'>;

const libraryOf = ({ name, version, license }: Bundled): Component => ({
  type: 'library',
  name,
  version,
  purl: `pkg:npm/${name.split('/').map(encodeURIComponent).join('/')}@${encodeURIComponent(version)}`,
  ...(license !== undefined && { licenses: [{ expression: license }] }),
});

/** Writes a bill of materials as CycloneDX. It has no time and no serial number, so the same sources make the same file. */
export async function writeSbom(
  directory: string,
  subject: Subject,
  parts: readonly Component[],
): Promise<void> {
  const byPurl = new Map(parts.map((part) => [part.purl, { 'bom-ref': part.purl, ...part }]));
  const refs = [...byPurl.keys()].toSorted();
  const licenses = [{ expression: 'Apache-2.0' }];
  const sbom = {
    bomFormat: 'CycloneDX',
    specVersion: '1.5',
    version: 1,
    metadata: { component: { 'bom-ref': subject.name, type: 'application', ...subject, licenses } },
    components: refs.map((ref) => byPurl.get(ref)),
    dependencies: [{ ref: subject.name, dependsOn: refs }],
  };
  await writeFile(join(directory, sbomName), `${JSON.stringify(sbom, null, 2)}\n`);
}

/**
 * Lists in `dist` what the program and the console there include.
 * @param others what the package has besides
 */
export async function writeProgramSbom(
  dist: string,
  version: string,
  others: readonly Component[] = [],
): Promise<void> {
  const bundled = await Promise.all(bundles.map((bundle) => readBundled(join(dist, bundle))));
  await writeSbom(dist, { name: 'kluster', version }, [...bundled.flat().map(libraryOf), ...others]);
}
