/** Which backups of a server group are kept. */
export interface Retention {
  /** Every moment of the last `days` days can be restored. */
  readonly days: number;
  /** At least this number of images is kept, regardless of age. */
  readonly images: number;
}

export const defaultRetention: Retention = { days: 7, images: 2 };

/** For work that does not forget the backups of which it would delete images. */
export const keepAll: Retention = { days: 36_500, images: 1 };

const dayMs = 86_400_000;

/** The first moment that can still be restored. */
export const beginOf = ({ days }: Pick<Retention, 'days'>, now: Date): Date =>
  new Date(now.getTime() - days * dayMs);

/**
 * The images that must be kept, including the one before the start of the retention time. `takenAt`: ISO
 * 8601.
 */
export function keptImages<Image extends { readonly takenAt: string }>(
  images: readonly Image[],
  retention: Retention,
  now: Date,
): readonly Image[] {
  const newestFirst = images.toSorted((a, b) => Date.parse(b.takenAt) - Date.parse(a.takenAt));
  const begin = beginOf(retention, now);
  const before = newestFirst.findIndex(({ takenAt }) => new Date(takenAt) <= begin);
  const needed = before === -1 ? newestFirst.length : before + 1;
  return newestFirst.slice(0, Math.max(retention.images, needed));
}
