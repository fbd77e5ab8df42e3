import { readFileSync } from 'node:fs';
import { savedText } from '../../../src/base/core/saved-text.ts';

/** The format is described in test/cases/README.md. */

export interface CaseRequest {
  readonly line: number;
  readonly text: string;
  /** 0 is session A. */
  readonly session: 0 | 1;
  readonly isOnlyForCluster: boolean;
  readonly mayWait: boolean;
}

export interface SqlCase {
  readonly file: string;
  readonly name: string;
  readonly requests: CaseRequest[];
}

function requestOf(content: string, line: number): CaseRequest {
  const [, prefix = '', text = content] = /^([ABK]):\s*(.*)$/is.exec(content) ?? [];
  return {
    line,
    text,
    session: prefix.toUpperCase() === 'B' ? 1 : 0,
    isOnlyForCluster: prefix.toUpperCase() === 'K',
    mayWait: !/--\s*at once$/i.test(text),
  };
}

export function parseCases(file: string, text: string): readonly SqlCase[] {
  const cases: SqlCase[] = [];
  for (const [index, content] of text
    .split(/\r\n?|\n/)
    .map((line) => line.trim())
    .entries()) {
    const refuse = (why: string): never => {
      throw new Error(`${file}:${index + 1}: ${why}`);
    };
    const name = /^--\s*case:\s*(.*)$/i.exec(content)?.[1];
    if (name === '' || cases.some((other) => other.name === name))
      refuse('each case needs a name of its own');
    if (name !== undefined) cases.push({ file, name, requests: [] });
    if (content === '' || content.startsWith('--')) continue;
    if (/^(?![ABK]:)\w+:/i.test(content)) refuse('the prefixes of requests are B: and K:');
    const current = cases.at(-1) ?? refuse('a request needs a line "-- case: NAME" before it');
    current.requests.push(requestOf(content, index + 1));
  }
  if (cases.length === 0) throw new Error(`${file} has no case`);
  const empty = cases.find(({ requests }) => requests.length === 0);
  if (empty !== undefined) throw new Error(`${file}: the case ${empty.name} has no request`);
  return cases;
}

export const readCases = (file: string): readonly SqlCase[] =>
  parseCases(file, savedText(readFileSync(file)));

const quotedOrComment = /\be'(?:[^'\\]|\\.|'')*'|'[^']*'|"[^"]*"|(\$\w*\$).*?\1|\/\*.*?\*\/|--.*$/gi;

/** For each statement of a request: whether it defines the order of its rows. */
export function orderedStatements(request: string): readonly boolean[] {
  let text = request.replaceAll(quotedOrComment, ' ');
  for (let before = ''; before !== text; text = text.replaceAll(/\([^()]*\)/g, ' _ ')) before = text;
  const statements = text
    .replaceAll(/\bbegin\s+atomic\b.*?;\s*end\b/gi, ' ')
    .split(';')
    .filter((statement) => statement.trim() !== '');
  return statements.map(
    (statement) => /--\s*ordered\b/i.test(request) || /\border\s+by\b|^\s*fetch\b/i.test(statement),
  );
}
