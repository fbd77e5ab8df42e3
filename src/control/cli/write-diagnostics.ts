import { createReadStream, createWriteStream, existsSync } from 'node:fs';
import { open, rm, stat } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import type { Catalog } from '../catalog/catalog.ts';
import { withDeadline } from '../../base/core/abort.ts';
import {
  archiveName,
  diagnosticsFolder,
  indexName,
  type DiagnosticsIndexJson,
  type DiagnosticsQuery,
} from '../../base/core/api/diagnostics-json.ts';
import { hasCode, unlessMissing } from '../../base/core/errors/has-code.ts';
import { errorText, KlusterError } from '../../base/core/errors/kluster-error.ts';
import { printable } from '../../base/core/printable.ts';
import { diagnosticsRequest } from '../http/rest/diagnostics-request.ts';
import { localDiagnostics } from '../manager/diagnostics/local-diagnostics.ts';
import { fileInArchive } from '../../base/system/tar-archive.ts';
import { connectManager, homeOf, type CliContext, type GlobalOptions } from './context.ts';
import { usageError } from './exit.ts';
import { withCatalog } from './server-access.ts';
import { printJson, printLine, remark } from './terminal.ts';

export interface DiagnosticsOptions extends GlobalOptions {
  readonly cluster?: string;
  readonly since?: string;
  readonly logSize?: string;
  readonly output?: string;
  readonly local?: boolean;
  readonly json?: boolean;
}

interface Order {
  readonly context: CliContext;
  readonly options: DiagnosticsOptions;
  readonly query: DiagnosticsQuery;
  readonly file: string;
}

/** In ms; a manager collects for two minutes at most. */
const downloadMs = 300_000;
/** The manager works, and the caller has to change the request. */
const refusals: ReadonlySet<string> = new Set([
  'unauthorized',
  'forbidden',
  'cluster_not_found',
  'bad_request',
]);
const mostShown = 20;

/** Before anything is collected, so that a wrong path fails at once. */
async function createFile(output = '.'): Promise<string> {
  const isDirectory = output.endsWith('/') || (await unlessMissing(stat(output)))?.isDirectory() === true;
  const file = resolve(isDirectory ? join(output, archiveName(new Date())) : output);
  try {
    await (await open(file, 'wx', 0o600)).close();
    return file;
  } catch (error) {
    const why = hasCode(error, 'EEXIST') ? 'it exists' : errorText(error);
    throw usageError(`${file} cannot be created: ${why}. Choose another path with --output`);
  }
}

/** Reads the file again, which also proves that it is complete. */
async function save(archive: Readable, file: string, signal: AbortSignal): Promise<DiagnosticsIndexJson> {
  await pipeline(archive, createWriteStream(file, { mode: 0o600 }), { signal });
  const index = await fileInArchive(createReadStream(file), `${diagnosticsFolder}/${indexName}`);
  if (index === undefined) throw new KlusterError('manager_unreachable', 'the archive has no index');
  return JSON.parse(index) as DiagnosticsIndexJson;
}

async function download({ context, options, query, file }: Order): Promise<DiagnosticsIndexJson> {
  const api = await connectManager(context, options);
  return withDeadline(downloadMs, context.interrupted, async (signal) =>
    save(Readable.fromWeb(await api.diagnostics(query, { signal })), file, signal),
  );
}

async function collectHere(
  { context, options, query, file }: Order,
  reason: string,
): Promise<DiagnosticsIndexJson> {
  const home = homeOf(context, options);
  const collect = async (catalog: () => Catalog): Promise<DiagnosticsIndexJson> =>
    save(
      await localDiagnostics(diagnosticsRequest(query), { home, catalog, reason }),
      file,
      context.interrupted,
    );
  const begun: Promise<DiagnosticsIndexJson>[] = [];
  return withCatalog(home, context.interrupted, (catalog) => {
    const work = collect(() => catalog);
    begun.push(work);
    return work;
  }).catch(
    (error: unknown) =>
      begun[0] ??
      collect(() => {
        throw error;
      }),
  );
}

async function collect(order: Order): Promise<DiagnosticsIndexJson> {
  const { context, options } = order;
  const { directory, logDirectory } = homeOf(context, options);
  const hasHome = existsSync(logDirectory);
  if (options.local === true) {
    if (hasHome) return collectHere(order, 'the command was run with --local');
    throw new KlusterError(
      'configuration',
      `there is no installation in ${directory}. Name its directory with --home`,
    );
  }
  try {
    return await download(order);
  } catch (error) {
    context.interrupted.throwIfAborted();
    if (!hasHome || (error instanceof KlusterError && refusals.has(error.kind))) throw error;
    remark(context.terminal, printable(`${errorText(error)}; taking the files of this machine`));
    return collectHere(order, errorText(error));
  }
}

function describe(file: string, { files, missing }: DiagnosticsIndexJson): string {
  const cut = files.filter((each) => each.cut).length;
  const more = missing.length - mostShown;
  const lines = [
    ...missing.slice(0, mostShown).map(({ what, why }) => `missing: ${what}: ${why}`),
    ...(more > 0 ? [`missing: ${String(more)} more parts, which ${indexName} names`] : []),
    ...(cut > 0 ? [`logs of which only the end had room: ${String(cut)}; --log-size gives them more`] : []),
    `wrote ${String(files.length)} files to ${file}`,
  ];
  return lines.map(printable).join('\n');
}

/** An archive with missing parts is a success too. After a failure no file is left. */
export async function writeDiagnostics(context: CliContext, options: DiagnosticsOptions): Promise<void> {
  const query = { cluster: options.cluster, since: options.since, log_size: options.logSize };
  diagnosticsRequest(query);
  const file = await createFile(options.output);
  const index = await collect({ context, options, query, file }).catch(async (error: unknown) => {
    await rm(file, { force: true });
    context.interrupted.throwIfAborted();
    throw error;
  });
  if (options.json === true) printJson(context.terminal, { path: file, ...index });
  else printLine(context.terminal, describe(file, index));
}
