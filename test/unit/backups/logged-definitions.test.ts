import { expect, test } from 'vitest';
import { columnTypes } from '../../../src/base/changes/rows/column-form.ts';
import type { GtidEvent } from '../../../src/base/core/binary-log/gtid-events.ts';
import { logEvents } from '../../../src/base/core/binary-log/log-events.ts';
import { metadataDatabaseName } from '../../../src/control/catalog/database/database.ts';
import { definitionLogTable } from '../../../src/control/catalog/logs/cluster-logs.ts';
import { LoggedDefinitions } from '../../../src/features/backups/manager/metadata/logged-definitions.ts';
import { LoggedWork } from '../../../src/features/backups/manager/metadata/logged-work.ts';

const gtid: GtidEvent = { source: 'a', number: 1, committedAt: 0, length: 0 };
const text = (value: string): Buffer => Buffer.from([value.length, ...Buffer.from(value)]);
const tableNumber = [1, 0, 0, 0, 0, 0, 0, 0];

/** All columns are short texts. */
function tableMap(database: string, table: string, columns: number): Buffer {
  const forms = [columns, ...Buffer.alloc(columns, columnTypes.varchar), columns * 2];
  const lengths = Array.from({ length: columns }, () => [255, 0]).flat();
  return Buffer.from([...tableNumber, ...text(database), 0, ...text(table), 0, ...forms, ...lengths]);
}

function change(reader: LoggedDefinitions, type: number, table: string, row: readonly string[]): void {
  reader.read(logEvents.tableMap, tableMap(metadataDatabaseName, table, row.length));
  reader.read(
    type,
    Buffer.concat([Buffer.from([...tableNumber, 2, 0, row.length, 255, 255, 0, 0]), ...row.map(text)]),
  );
}

const cluster = { id: 3, name: 'shop' };
const log = definitionLogTable(cluster.name);
const entry = (token: string): readonly string[] => [...Array.from({ length: 14 }, () => ''), token];
const intent = (owner: string, comp: string): readonly string[] => [
  '1',
  owner,
  comp,
  '77',
  '1',
  'undo',
  'd',
  't',
  'kluster 77.1',
  '',
  '',
];

test('the compaction of the DDL log is not the commit of the entry whose token it keeps', () => {
  const reader = new LoggedDefinitions(cluster);
  reader.begin(gtid, 50);
  change(reader, logEvents.rowsWritten, log, entry('78'));
  reader.begin(gtid, 100);
  for (const type of [logEvents.rowsDeleted, logEvents.rowsWritten])
    for (const token of ['77', '78']) change(reader, type, log, entry(token));
  expect(Object.fromEntries(reader.commits)).toEqual({ 77: -Infinity, 78: 50 });
});

test.for([
  ['of version 1.0', 'kluster_ddl_intents', intent('3', '5'), 1],
  ['of another cluster', 'kluster_all_ddl_intents', intent('4', '5'), 0],
  ['that a restore has adopted', 'kluster_all_ddl_intents', intent('3', '0'), 0],
  ['of a standby', 'kluster_all_ddl_intents', intent('3', '2147483647'), 0],
] as const)('an intent %s', ([, table, row, count]) => {
  const reader = new LoggedDefinitions(cluster);
  reader.begin(gtid, 100);
  change(reader, logEvents.rowsWritten, table, row);
  expect(reader.intents).toHaveLength(count);
});

test.for(['BEGIN', "XA START X'61',X'',1", 'SAVEPOINT `a`', 'ROLLBACK TO `a`'])(
  '%s is no work',
  (statement) => {
    const reader = new LoggedWork(undefined, []);
    reader.begin(gtid, 100);
    reader.read(logEvents.statement, Buffer.concat([Buffer.alloc(14), Buffer.from(statement)]));
    expect(reader.work).toEqual([]);
  },
);
