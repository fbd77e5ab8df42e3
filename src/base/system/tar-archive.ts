import { pipeline, Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { createGunzip, createGzip } from 'node:zlib';
import { createTarDecoder, createTarPacker } from 'modern-tar';
import { SerialQueue } from '../core/serial-queue.ts';

/** Adds a file that only its owner can read. It waits while the reader of the archive is behind. */
export type AddFile = (path: string, content: Uint8Array) => Promise<void>;

/**
 * A stream of .tar.gz with the files that `fill` adds, also in parallel. Its signal is aborted when the reader leaves. If it fails, the
 * stream fails.
 */
export function tarArchive(fill: (add: AddFile, signal: AbortSignal) => Promise<void>): Readable {
  const { readable, controller } = createTarPacker();
  const left = new AbortController();
  const archive = pipeline(Readable.fromWeb(readable), createGzip(), () => {
    left.abort(new Error('nobody reads the archive'));
  });
  const turns = new SerialQueue();
  const add: AddFile = (name, content) =>
    turns.take(async () => {
      left.signal.throwIfAborted();
      const file = controller.add({ name, size: content.length, type: 'file', mode: 0o600 }).getWriter();
      if (content.length > 0) await file.write(content);
      await file.close();
    });
  fill(add, left.signal)
    .then(() => controller.finalize())
    .catch((error: unknown) => archive.destroy(error instanceof Error ? error : new Error(String(error))));
  return archive;
}

/** The files of a .tar.gz, one at a time. */
async function* filesInArchive(archive: Readable): AsyncGenerator<{ path: string; text: string }> {
  // An error of the pipeline also ends its last stream.
  const unpacked = pipeline(archive, createGunzip(), () => undefined);
  const entries = Readable.toWeb(unpacked).pipeThrough(createTarDecoder({ strict: true }));
  for await (const { header, body } of entries) yield { path: header.name, text: await text(body) };
}

export async function fileInArchive(archive: Readable, wanted: string): Promise<string | undefined> {
  let found: string | undefined;
  for await (const file of filesInArchive(archive)) if (file.path === wanted) found = file.text;
  return found;
}
