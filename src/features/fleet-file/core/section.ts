import Type from 'typebox';
import type { Violation } from '../../../base/core/errors/kluster-error.ts';
import type { Json } from '../../../base/core/json.ts';
import { nearNames } from '../../../base/core/near-names.ts';
import { parseParameters } from '../../../base/core/parameters/parse.ts';
import { secretMask, unlessSecret } from '../../../base/core/parameters/secrecy.ts';
import type { Place, Problems } from './problems.ts';
import { isEntries, type Entries, type Tree } from './yaml-tree.ts';

/** The parameter that a violation of a job type is about. */
export const parameterOf = ({ field }: Violation): string => /^paras\.(\w+)/.exec(field)?.[1] ?? '';

/** No parameter takes a mapping or a nested list, so their content does not matter. */
function asJson(tree: Tree): Json {
  if (tree === null || typeof tree === 'string') return tree;
  return isEntries(tree) ? {} : tree.map((item) => (typeof item === 'string' ? item : {}));
}

/** A mapping of a file. It reports what is wrong, and gives what is right. */
export class Section {
  readonly place: Place;
  readonly #entries: Entries;
  readonly #problems: Problems;

  constructor(tree: Tree, place: Place, problems: Problems) {
    if (tree !== null && !isEntries(tree))
      problems.add(
        place,
        typeof tree === 'string' ? 'a text' : 'a list',
        'must be lines of the form `key: value`',
      );
    this.place = place;
    this.#entries = isEntries(tree) ? tree : new Map();
    this.#problems = problems;
  }

  get keys(): readonly string[] {
    return [...this.#entries.keys()];
  }

  /** Undefined without this key. */
  value(key: string): Tree | undefined {
    return this.#entries.get(key)?.value;
  }

  /** A key that is missing has the line of the section. */
  placeOf(key: string): Place {
    const { line, path } = this.place;
    return {
      line: this.#entries.get(key)?.line ?? line,
      path: `${path}${path === '' ? '' : '.'}${unlessSecret(key)}`,
    };
  }

  section(key: string): Section {
    return new Section(this.value(key) ?? null, this.placeOf(key), this.#problems);
  }

  /** See `Problems.add`. */
  report(key: string, value: string | undefined, rule: string): void {
    this.#problems.add(
      this.placeOf(key),
      this.#problems.isSecret && value !== undefined ? secretMask : value,
      rule,
    );
  }

  reportAll(violations: readonly Violation[]): void {
    for (const violation of violations) this.report(parameterOf(violation), violation.value, violation.rule);
  }

  /** @param secrets keys that belong into the other file */
  allow(known: readonly string[], secrets: readonly string[] = []): this {
    for (const key of this.keys.filter((one) => !known.includes(one))) {
      const near = nearNames(key, known);
      const rule =
        near.length === 0 ? `the keys here are ${known.join(', ')}` : `did you mean ${near.join(' or ')}?`;
      if (this.#problems.isSecret) this.#problems.add({ ...this.placeOf(key), path: '' }, 'unknown', rule);
      else if (secrets.includes(key))
        this.report(
          key,
          'a secret',
          'remove it from this file, and give it with the secrets (--secrets-file)',
        );
      else this.#problems.add(this.#placeOfUnknown(key), 'unknown', rule);
    }
    return this;
  }

  /** Without a colon and a blank between them, a key and its secret are one key. */
  #placeOfUnknown(key: string): Place {
    const { path } = this.placeOf(key.replace(/[\s:=].*/s, '…'));
    return { line: this.placeOf(key).line, path };
  }

  /** The keys of a schema, read like the parameters of a job. Wrong ones are left out; undefined if one of them is required. */
  parse<Schema extends Type.TObject>(schema: Schema): Type.Static<Schema> | undefined {
    const given = Object.keys(schema.properties).map(
      (key) => [key, asJson(this.value(key) ?? null)] as const,
    );
    const all = parseParameters(schema, Object.fromEntries(given));
    if (all.ok) return all.value;
    this.reportAll(all.violations);
    const wrong = new Set(all.violations.map(parameterOf));
    const rest = parseParameters(schema, Object.fromEntries(given.filter(([key]) => !wrong.has(key))));
    return rest.ok ? rest.value : undefined;
  }

  /** One value of a key, read like a parameter. Undefined if it is wrong. */
  parseValue<Schema extends Type.TSchema>(
    key: string,
    schema: Schema,
    tree: Tree,
  ): Type.Static<Schema> | undefined {
    const parsed = parseParameters(Type.Object({ value: Type.Unsafe<Type.Static<Schema>>(schema) }), {
      value: asJson(tree),
    });
    if (parsed.ok) return parsed.value.value;
    for (const { value, rule } of parsed.violations) this.report(key, value, rule);
    return undefined;
  }
}
