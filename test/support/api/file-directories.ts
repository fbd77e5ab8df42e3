import { rm } from 'node:fs/promises';

/** Directories created by the current test file; the setup file deletes them after its last hook. */
const ofThisFile: string[] = [];

export function removeAfterFile(directory: string): void {
  ofThisFile.push(directory);
}

export async function removeFileDirectories(): Promise<void> {
  await Promise.all(ofThisFile.splice(0).map(removeDirectory));
}

export async function removeDirectory(directory: string): Promise<void> {
  await rm(directory, { recursive: true, force: true, maxRetries: 5, retryDelay: 100 });
}
