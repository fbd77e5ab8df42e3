import { dirname, join, resolve } from 'node:path';
import type { Plugin } from 'vite';

/**
 * Loads the compiled modules instead of `src`. Then a test file starts seconds earlier, because Node.js imports them
 * itself. `vi.mock` does not work for them.
 */
export function compiledSources(root: string): Plugin {
  const sources = join(root, 'src/');
  return {
    name: 'compiled-sources',
    enforce: 'pre',
    // Vitest decides by this list, and would transform the modules in spite of `external` below.
    config: () => ({ test: { server: { deps: { external: [/\/dist\/src\//] } } } }),
    resolveId(imported, importer) {
      if (importer === undefined || !imported.startsWith('.')) return null;
      const file = resolve(dirname(importer), imported);
      if (!file.startsWith(sources) || !file.endsWith('.ts')) return null;
      const id = join(root, 'dist', 'src', file.slice(sources.length)).replace(/\.ts$/, '.js');
      return { id, external: true };
    },
  };
}
