const position = /^# at \d+\n$/;
const branchStep = /^XA (START|COMMIT|ROLLBACK) (X'[0-9a-f]*',X'[0-9a-f]*',\d+)\n$/;

/**
 * Shortens the output of mysqlbinlog, which has a position for each event that it leaves out.
 * @param text in latin1, so that each byte stays as it is
 * @param withoutLoneEnds makes the end of a branch (XA) an empty transaction if the text does not have its start
 */
export async function* tidyLogText(
  text: AsyncIterable<string>,
  withoutLoneEnds: boolean,
): AsyncGenerator<string> {
  const begun = new Set<string>();
  let [rest, lastPosition] = ['', ''];
  const tidy = (line: string): string => {
    const before = lastPosition;
    lastPosition = position.test(line) ? line : '';
    if (lastPosition !== '') return '';
    const [, step, xid = ''] = branchStep.exec(line) ?? [];
    if (step === 'START') begun.add(xid);
    else if (step !== undefined && !begun.delete(xid) && withoutLoneEnds)
      return `${before}# Its changes have arrived: ${line}BEGIN\n/*!*/;\nCOMMIT\n`;
    return before + line;
  };
  for await (const part of text) {
    const end = part.lastIndexOf('\n') + 1;
    const lines = end === 0 ? [] : (rest + part.slice(0, end)).split(/(?<=\n)/);
    rest = (end === 0 ? rest : '') + part.slice(end);
    yield lines.map(tidy).join('');
  }
  yield lastPosition + rest;
}
