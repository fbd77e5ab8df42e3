import type { Pgoutput } from 'pg-logical-replication';
import { BinaryReader } from 'pg-logical-replication/dist/output-plugins/pgoutput/binary-reader.js';
import { PgoutputParser } from 'pg-logical-replication/dist/output-plugins/pgoutput/pgoutput-parser.js';

// The library's decoder drops U+FEFF at the start of a value.
BinaryReader.prototype.decodeText = (bytes) =>
  Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('utf8');

const asText = (text: string): string => text;

/** Reads the messages of one connection. Values stay text, because JavaScript's numbers and dates would change them. */
export function pgoutputReader(): (bytes: Buffer) => Pgoutput.Message {
  const parser = new PgoutputParser();
  return (bytes) => {
    const message = parser.parse(bytes);
    if (message.tag === 'relation') for (const column of message.columns) column.parser = asText;
    return message;
  };
}
