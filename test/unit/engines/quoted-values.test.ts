import { describe, expect, it } from 'vitest';
import { withValues } from '../../../src/base/core/user-values.ts';
import { withoutAppliedValues } from '../../../src/base/engines/quoted-values.ts';
import { sqlError } from '../../../src/base/engines/sql-error.ts';
import { namePrefixes } from '../../support/lifetime/names.ts';

describe('the error of a replica', () => {
  const place = "Worker 1 failed executing transaction 'a:7' at source log binlog.000002, end_log_pos 900; ";
  const ofRow = (table: string, why: string): string =>
    `${place}Could not execute Write_rows event on table d.${table}; ${why}; handler error HA_ERR_GENERIC`;

  it.each(namePrefixes)('has no key of the table %j', (table) => {
    const said = ofRow(table, "Duplicate entry 'ann@example.com' for key 'PRIMARY', Error_code: 1062");
    expect(withoutAppliedValues(said).message).not.toContain('ann@');
  });

  // The state of a channel keeps only the message.
  it.each([
    ['is full', ofRow('t', "The table 't' is full, Error_code: 1114")],
    [
      'No space left',
      ofRow('t', "Got error 28 - 'No space left on device' from storage engine, Error_code: 1030"),
    ],
    [
      'already exists',
      `${place}Error 'Table 't' already exists' on query. Default database: 'd'. Query: 'CREATE TABLE t (a int)'`,
    ],
  ])('still says "%s"', (reason, said) => {
    expect(withoutAppliedValues(said).message).toContain(reason);
  });
});

describe('the error of a statement', () => {
  it.each([
    ['22023', 'time zone "sesame" not recognized'],
    ['22P02', 'malformed array literal: "sesame"'],
    ['22003', '"sesame" is out of range for type real'],
    ['42601', 'syntax error in tsquery: "open sesame"'],
  ])('%s, %s, has its value apart', (code, said) => {
    const { message, userValues } = sqlError('comp1', 'statement', Object.assign(new Error(said), { code }));
    expect(message).not.toContain('sesame');
    expect(withValues(message, userValues)).toContain(said);
  });
});
