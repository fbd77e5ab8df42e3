import { expect, test } from 'vitest';
import { backupForTime, imageAfter } from '../../../src/features/backups/core/backup-for-time.ts';

const backup = (hour: number, series: string, error: string | null, storage = 'place') => ({
  takenAt: new Date(Date.UTC(2026, 11, 17, hour)),
  series,
  storage,
  trial: error === null ? null : { error },
});
const at = (hour: number): number => Date.UTC(2026, 11, 17, hour) * 1000;

test('a restore begins with the newest backup before the time', () => {
  const backups = [backup(3, '', null), backup(2, '', ''), backup(1, '', '')];
  expect(backupForTime(backups, at(4))).toBe(backups[0]);
  expect(backupForTime(backups, at(2))).toBe(backups[1]);
  expect(backupForTime(backups, at(0))).toBeUndefined();
});

test('after a failed test restore it begins with an older backup whose logs lead to the time', () => {
  const older = backup(1, '', '');
  expect(backupForTime([backup(2, '', 'damaged'), older], at(3))).toBe(older);
  const others = [backup(2, '.7', 'damaged'), older];
  expect(backupForTime(others, at(3))).toBe(others[0]);
  const elsewhere = [backup(2, '', 'damaged', 'another'), older];
  expect(backupForTime(elsewhere, at(3))).toBe(elsewhere[0]);
});

test('the image after a time is not an older one that the next backup has taken over', () => {
  const image = (shardId: number, hour: number) => {
    const takenAt = new Date(at(hour) / 1000).toISOString();
    return { shardId, name: '', folder: '', image: String(hour), takenAt, bytes: 0, newBytes: 0 };
  };
  const backups = [
    { images: [image(1, 5), image(2, 5)] },
    { images: [image(1, 1), image(2, 3)] },
    { images: [image(1, 1), image(2, 1)] },
  ];
  expect(imageAfter(backups, 1, at(2))?.backup).toBe(backups[0]);
  expect(imageAfter(backups, 2, at(2))?.backup).toBe(backups[1]);
  expect(imageAfter(backups, 1, at(6))).toBeUndefined();
});
