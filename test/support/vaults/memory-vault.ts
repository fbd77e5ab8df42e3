import type { StoredObject, Vault } from '../../../src/base/vault/vault.ts';

/** A vault in memory that can fail before or after each operation. */
export class MemoryVault implements Vault {
  readonly description = 'a vault in memory';
  readonly objects = new Map<string, Buffer>();
  #left = Infinity;

  /** Each call fails after half this number of calls; for an odd number, after its effect. */
  failAfter(halves: number): void {
    this.#left = halves;
  }

  recover(): void {
    this.#left = Infinity;
  }

  #step(): void {
    this.#left -= 1;
    if (this.#left < 0) throw new Error('died');
  }

  async put(name: string, content: Uint8Array): Promise<void> {
    this.#step();
    this.objects.set(name, Buffer.from(content));
    this.#step();
  }

  async get(name: string): Promise<Buffer | null> {
    const object = this.objects.get(name);
    return object === undefined ? null : Buffer.from(object);
  }

  async list(folder: string): Promise<readonly StoredObject[]> {
    const all = [...this.objects].map(([name, { length: size }]) => ({ name, size }));
    return all
      .filter(({ name }) => name.startsWith(`${folder}/`))
      .toSorted((a, b) => (a.name < b.name ? -1 : 1));
  }

  async remove(name: string): Promise<void> {
    this.#step();
    this.objects.delete(name);
    this.#step();
  }

  close(): void {
    // Nothing to close.
  }
}
