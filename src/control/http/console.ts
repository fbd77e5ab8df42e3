import { readdir, readFile } from 'node:fs/promises';
import { extname, join } from 'node:path';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { packageRoot } from '../../base/system/package-root.ts';
import { unlessMissing } from '../../base/core/errors/has-code.ts';
import { KlusterError } from '../../base/core/errors/kluster-error.ts';

export const consolePath = '/console';

const types: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.svg': 'image/svg+xml',
};

/** The browser may load only files of this server, and must not show the page in a frame. */
const pageHeaders = {
  'content-security-policy':
    "default-src 'self'; style-src 'self' 'unsafe-inline'; img-src 'self' data:; frame-ancestors 'none'; base-uri 'none'; form-action 'none'",
  'referrer-policy': 'no-referrer',
  'x-content-type-options': 'nosniff',
  'x-frame-options': 'DENY',
};

interface ConsoleFile {
  readonly type: string;
  readonly plain: Buffer;
  /** Compressed when the console was built; null if compression saves too little. */
  readonly gzipped: Buffer | null;
}

/**
 * The files of the console by name, e.g. `assets/index-4f2a.js`. They stay in memory, so that page and API fit each other
 * also while an update replaces the files, and so that no request names a path on the disk.
 */
async function readFiles(directory: string): Promise<ReadonlyMap<string, ConsoleFile>> {
  const names = (await unlessMissing(readdir(directory, { recursive: true }))) ?? [];
  const files = new Map<string, ConsoleFile>();
  for (const name of names) {
    const type = types[extname(name)];
    if (type === undefined) continue;
    files.set(name, {
      type,
      plain: await readFile(join(directory, name)),
      gzipped: names.includes(`${name}.gz`) ? await readFile(join(directory, `${name}.gz`)) : null,
    });
  }
  return files;
}

function send(
  request: FastifyRequest,
  reply: FastifyReply,
  { type, plain, gzipped }: ConsoleFile,
): FastifyReply {
  reply.headers({ ...pageHeaders, 'content-type': type, vary: 'accept-encoding' });
  if (gzipped === null || !/\bgzip\b/.test(request.headers['accept-encoding'] ?? ''))
    return reply.send(plain);
  return reply.header('content-encoding', 'gzip').send(gzipped);
}

/**
 * Serves the files of the web console. They are public, because they contain no data; the data come from
 * `/api/v1`.
 */
export function addConsole(app: FastifyInstance, directory = join(packageRoot(), 'dist', 'console')): void {
  let files: Promise<ReadonlyMap<string, ConsoleFile>> | undefined;
  const options = { config: { public: true }, schema: { hide: true } } as const;
  app.get('/', options, (_request, reply) => reply.redirect(`${consolePath}/`));
  const answer = async (
    name: string,
    request: FastifyRequest,
    reply: FastifyReply,
  ): Promise<FastifyReply> => {
    files ??= readFiles(directory);
    const known = await files;
    const page = known.get('index.html');
    if (page === undefined) {
      // Read again next time, in case the console is built meanwhile.
      files = undefined;
      throw new KlusterError('no_such_resource', 'The console has not been built: `npm run console` does so');
    }
    const file = known.get(name);
    if (file !== undefined && name.startsWith('assets/')) {
      // These file names change with their content.
      return send(request, reply.header('cache-control', 'public, max-age=31536000, immutable'), file);
    }
    if (name.startsWith('assets/'))
      throw new KlusterError('no_such_resource', `This version of the console has no file ${name}`);
    // All other paths are pages of the console, which it handles itself.
    return send(request, reply.header('cache-control', 'no-cache'), file ?? page);
  };
  app.get(consolePath, options, (request, reply) => answer('', request, reply));
  app.get<{ Params: { readonly '*': string } }>(`${consolePath}/*`, options, (request, reply) =>
    answer(request.params['*'], request, reply),
  );
}
