type Cleanup = () => Promise<void>;

const cleanups: Cleanup[] = [];

/**
 * Runs `cleanup` after the last hook of the present test file; later ones run first. Shared code cannot call `afterAll` for this,
 * because a worker imports it only once for all its files.
 */
export function afterFile(cleanup: Cleanup): void {
  cleanups.push(cleanup);
}

/** Goes on after a failure, so that the next file finds no server of this one. */
export async function cleanUpAfterFile(): Promise<void> {
  const failures: unknown[] = [];
  for (const cleanup of cleanups.splice(0).toReversed())
    await cleanup().catch((error: unknown) => failures.push(error));
  if (failures.length > 0) throw failures[0];
}
