import { KlusterError } from '../../../core/errors/kluster-error.ts';

/**
 * Reads the table of contents of pg_dump's custom format (`pg_backup_archiver.c`). Its text format would not do: a function's body
 * can imitate the comments that say where a definition ends, and who owns it.
 */

export interface DumpedObject {
  readonly id: number;
  /** `catalog.object`, by their OIDs. Comments and privileges have `0.0`. */
  readonly address: string;
  readonly oid: number;
  /** Such as `TABLE` or `ACL`. */
  readonly kind: string;
  readonly schema: string;
  readonly name: string;
  readonly owner: string;
  readonly definition: string;
  readonly needs: readonly number[];
}

/** Minor versions of the format. */
const formats = { postgres15: 14, withAlgorithm: 15, withRelationKind: 16 };
const fixedHeaderBytes = 11;
const numberBytes = 5;
const offsetBytes = 9;
const partsOfTime = 7;

class Reader {
  readonly #bytes: Buffer;
  #at = 0;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
  }

  take(length: number): Buffer {
    this.#at += length;
    return this.#bytes.subarray(this.#at - length, this.#at);
  }

  number(): number {
    const bytes = this.take(numberBytes);
    return (bytes.readUInt8(0) === 0 ? 1 : -1) * bytes.readUInt32LE(1);
  }

  /** A missing text is an empty one. */
  text(): string {
    return this.take(Math.max(this.number(), 0)).toString();
  }

  skipTexts(count: number): void {
    for (let skipped = 0; skipped < count; skipped += 1) this.text();
  }
}

function readObject(reader: Reader, format: number): DumpedObject {
  const id = reader.number();
  reader.number();
  const [catalog, oid, name, kind] = [reader.text(), reader.text(), reader.text(), reader.text()];
  reader.number();
  const definition = reader.text();
  // DROP and COPY.
  reader.skipTexts(2);
  const schema = reader.text();
  // The table space and the access method.
  reader.skipTexts(2);
  if (format >= formats.withRelationKind) reader.number();
  const owner = reader.text();
  reader.skipTexts(1);
  const needs: number[] = [];
  for (let need = reader.text(); need !== ''; need = reader.text()) needs.push(Number(need));
  reader.take(offsetBytes);
  return { id, address: `${catalog}.${oid}`, oid: Number(oid), kind, schema, name, owner, definition, needs };
}

/** @throws KlusterError version_mismatch */
export function readArchive(bytes: Buffer): readonly DumpedObject[] {
  const reader = new Reader(bytes);
  const [major = 0, format = 0] = reader.take(fixedHeaderBytes).subarray('PGDMP'.length);
  if (major !== 1 || format < formats.postgres15 || format > formats.withRelationKind)
    throw new KlusterError(
      'version_mismatch',
      `pg_dump has written the unknown format ${String(major)}.${String(format)}`,
    );
  reader.take((format >= formats.withAlgorithm ? 1 : numberBytes) + partsOfTime * numberBytes);
  // The database, and the versions of the server and the program.
  reader.skipTexts(3);
  return Array.from({ length: reader.number() }, () => readObject(reader, format));
}
