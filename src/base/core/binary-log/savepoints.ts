/** The changes from the first number up to the second one, without it. */
export type UndoneRange = [from: number, to: number];

const savepointStatement = /^(SAVEPOINT|ROLLBACK)(?: (?:TO )?(.+))?$/s;

/** MySQL ignores case and accents in these names (utf8mb3_general_ci). The quotes in the log depend on settings of the session. */
function keyOf(name: string): string {
  const [, quote, quoted = ''] = /^(["`])(.*)\1$/s.exec(name) ?? [];
  const plain = quote === undefined ? name : quoted.replaceAll(quote + quote, quote);
  return plain
    .replaceAll(/[^йЙ]/gu, (letter) => letter.normalize('NFD'))
    .replaceAll(/[\u0300-\u036F]/gu, '')
    .toLowerCase()
    .replaceAll('ß', 's');
}

/**
 * Finds the changes that one transaction has rolled back. The log keeps them if the transaction has also done something
 * that cannot be rolled back, such as creating a temporary table.
 */
export class Savepoints {
  readonly undone: UndoneRange[] = [];
  #places: Map<string, number> | undefined;

  /**
   * @param changes how many changes came before this statement
   * @returns false for any other statement than SAVEPOINT and ROLLBACK
   */
  read(text: string, changes: number): boolean {
    const [, verb, name] = savepointStatement.exec(text) ?? [];
    if (verb === undefined) return false;
    this.#places ??= new Map();
    if (name === undefined) this.undone.push([0, changes]);
    else if (verb === 'SAVEPOINT') this.#places.set(keyOf(name), changes);
    // A savepoint before the first change is not logged.
    else this.undone.push([this.#places.get(keyOf(name)) ?? 0, changes]);
    return true;
  }
}

export const isUndone = (undone: readonly UndoneRange[], change: number): boolean =>
  undone.some(([from, to]) => from <= change && change < to);
