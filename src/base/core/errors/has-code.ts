/** Whether an error of Node.js has one of these codes, for example ENOENT. */
export function hasCode(error: unknown, ...codes: readonly string[]): boolean {
  return error instanceof Error && 'code' in error && codes.includes(String(error.code));
}

/** The result of the work; undefined if it fails with this code. */
function unless<T>(code: string, work: Promise<T>): Promise<T | undefined> {
  return work.catch((error: unknown) => {
    if (hasCode(error, code)) return undefined;
    throw error;
  });
}

/** The result of work on a file or directory; undefined if it does not exist. */
export const unlessMissing = <T>(work: Promise<T>): Promise<T | undefined> => unless('ENOENT', work);

/** The result of reading a file; undefined if it belongs to another user. */
export const unlessForbidden = <T>(work: Promise<T>): Promise<T | undefined> => unless('EACCES', work);
