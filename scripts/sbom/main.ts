import { join } from 'node:path';
import { packageRoot } from '../../src/base/system/package-root.ts';
import { packageVersion } from '../../src/base/system/package-version.ts';
import { writeProgramSbom } from './sbom.ts';

/** The npm package declares no dependencies, because they are bundled. Without this list, scanners would see none. */
await writeProgramSbom(join(packageRoot(), 'dist'), packageVersion());
