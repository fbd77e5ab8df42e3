import { expect, test } from 'vitest';
import { restoreTimeText } from '../../../src/base/core/backups/restore-time.ts';
import { parseAddress, parseHostPort } from '../../../src/base/core/parameters/address.ts';
import { parseDuration, parseQuantity, parseSize } from '../../../src/base/core/parameters/quantity.ts';
import { brokenTimeRule, parseTime, timeRule, zoneHint } from '../../../src/base/core/parameters/time.ts';
import { variableValue } from '../../../src/base/engines/mysql/variables/variable-value.ts';

const noon = Date.UTC(2026, 1, 28, 12) * 1000;

test.each([
  ['2026-02-28 12:00:00', noon],
  ['2026-02-28T12:00:00.5Z', noon + 500_000],
  ['2026-02-28 14:00:00.000001+02:00', noon + 1],
  ['2026-02-28 06:30:00-0530', noon],
  [' 2026-02-28 12:00:00.72032+00\n', noon + 720_320],
  ['2026-02-28 20:00:00+08', noon],
  ['2026-02-28 12:00:00 UTC', noon],
  ['2026-02-28 12:00', noon],
  ['2026/2/28 9:00 -03', noon],
  ['2026-02-28 12:00:00,123456789+00:00', noon + 123_456],
  ['2026-02-28 12:00:00 +0000 UTC', noon],
  ['2026-02-28 17:30 UTC+5:30', noon],
  ['2026-02-28 17:30 GMT+0530', noon],
  ['Sat Feb 28 12:00:00 UTC 2026', noon],
  ['Sat Feb 28 12:00:00 PM UTC 2026', noon],
  ['Sat, 28 Feb 2026 13:00:00 +0100', noon],
  [restoreTimeText(noon + 20), noon + 20],
  ['2026-02-30 12:00:00', undefined],
  ['2026-13-01 12:00:00', undefined],
  ['2026-02-28 24:00:00', undefined],
  ['2026-02-28 13:00 PM', undefined],
  ['2026-02-28', undefined],
  ['2026-02-28 12:00:00 CST', undefined],
  ['2026-02-28T12:00:00 08:00', undefined],
  ['02/03/2026 12:00', undefined],
  ['28 Feb 2026 12:00', undefined],
  ['yesterday', undefined],
])('time %j', (text, micros) => {
  expect(parseTime(text)).toBe(micros);
});

test.each(['en-GB', 'zh-CN'])('times that the console shows in %s are read back', (language) => {
  const moment = Date.UTC(2026, 8, 5, 7, 8, 9);
  for (const timeZone of ['UTC', 'Asia/Shanghai', 'Asia/Kolkata', 'America/New_York', 'Europe/London']) {
    const [date, clock] = [
      { year: 'numeric', month: 'short', day: '2-digit' },
      { hour: '2-digit', minute: '2-digit', second: '2-digit', hourCycle: 'h23' },
    ] as const;
    const format = new Intl.DateTimeFormat(language, {
      ...date,
      ...clock,
      timeZone,
      timeZoneName: 'shortOffset',
    });
    expect(parseTime(format.format(moment)), format.format(moment)).toBe(moment * 1000);
  }
});

test.each<readonly [string, bigint | undefined]>([
  ['90s', 90_000n],
  ['1h30m', 5_400_000n],
  ['1 h 30 min', 5_400_000n],
  ['1.5H', 5_400_000n],
  ['PT1H30M', 5_400_000n],
  ['01:30:00', 5_400_000n],
  ['1 day 02:00:00', 93_600_000n],
  ['2 weeks', 1_209_600_000n],
  ['500ms', 500n],
  ...['1:30', '1M', '1 month', '1h30', '-1h', 'h', '', 'P', '1,5h'].map((text) => [text, undefined] as const),
])('duration %j', (text, ms) => {
  expect(parseDuration(text)).toBe(ms);
});

test.each<readonly [string, bigint | undefined]>([
  ['64M', 64n << 20n],
  ['64 mb', 64n << 20n],
  ['1.5GiB', 1536n << 20n],
  ['8kB', 8192n],
  ['8191P', 8191n << 50n],
  ['100 bytes', 100n],
  ...['1,024M', '0.1K', 'M', '1X', '-1G'].map((text) => [text, undefined] as const),
])('size %j', (text, bytes) => {
  expect(parseSize(text)).toBe(bytes);
});

test('a quantity is never rounded to the unit of its parameter', () => {
  expect(parseQuantity('1536K', 'MiB')).toBeUndefined();
  expect(parseQuantity('36h', 'days')).toBeUndefined();
  expect(parseQuantity('48h', 'days')).toBe(2);
  expect(parseQuantity('1 GB/s', 'MiB/s')).toBe(1024);
});

test('the last group of an IPv6 address is a port only where a port must be', () => {
  expect(parseAddress('fd00::1:5000')).toEqual({ hostaddr: 'fd00::1:5000' });
  expect(parseHostPort('fd00::1:5000')).toEqual({ hostaddr: 'fd00::1', port: 5000 });
  expect(parseHostPort('fd00::1_5000')).toEqual({ hostaddr: 'fd00::1', port: 5000 });
  expect(parseHostPort('[fd00::1]:5000')).toEqual({ hostaddr: 'fd00::1', port: 5000 });
  expect(parseHostPort('[fd00::1:5000]')).toBeUndefined();
  expect(parseHostPort('fd00::1')).toBeUndefined();
});

test.each([
  ['slow_query_log', 'OFF', 'true', 'ON'],
  ['slow_query_log', 'ON', 'No', 'OFF'],
  ['slow_query_log', 'ON', '0', '0'],
  ['enforce_gtid_consistency', 'ON', 'WARN', 'WARN'],
  ['max_allowed_packet', '1024', '64M', '67108864'],
  ['max_connections', '151', '500', '500'],
  ['long_query_time', '10.000000', '500ms', '0.5'],
  ['wait_timeout', '28800', '5m', '300'],
  ['max_execution_time', '0', '30s', '30000'],
  ['init_connect', '', '64M', '64M'],
])('%s, now %j, is set to %j as %j', (found, value, given, expected) => {
  expect(variableValue({ found, value }, given)).toBe(expected);
});

test('a suffix is refused for a variable whose unit of time is unknown', () => {
  expect(() => variableValue({ found: 'binlog_group_commit_sync_delay', value: '0' }, '5m')).toThrow(
    'without a unit',
  );
  expect(() => variableValue({ found: 'tmp_table_size', value: '1' }, '5h')).toThrow('in bytes');
});

test('messages about times tell the form from the date, and name the assumed zone', () => {
  expect(brokenTimeRule('2026-02-30 10:00')).toContain('no such date');
  expect(brokenTimeRule('yesterday')).toBe(timeRule);
  expect(zoneHint('2026-12-17 10:00')).toContain('read as UTC');
  expect(zoneHint('2026-12-17 10:00+08:00')).toBe('');
});
