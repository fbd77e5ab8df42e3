/**
 * The text of a file that a person has saved. Editors on Windows write CRLF and a byte order mark, and PowerShell writes
 * UTF-16.
 */
export function savedText(bytes: Uint8Array): string {
  const [first, second] = bytes;
  const isLittleEndian = first === 0xff && second === 0xfe;
  const isBigEndian = first === 0xfe && second === 0xff;
  // TextDecoder drops the mark.
  const decoder = new TextDecoder(isLittleEndian ? 'utf-16le' : isBigEndian ? 'utf-16be' : 'utf-8');
  return decoder.decode(bytes).replaceAll('\r\n', '\n');
}
