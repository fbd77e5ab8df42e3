import type * as Yaml from 'yaml';
import type { Problems } from './problems.ts';

/** A value of a YAML file, with its aliases and merges resolved. A scalar stays the text that was written; null: none. */
export type Tree = string | null | readonly Tree[] | Entries;
export type Entries = ReadonlyMap<string, { readonly line: number; readonly value: Tree }>;

export const isEntries = (tree: Tree): tree is Entries => tree instanceof Map;

/** Merges of merges can make a small file very large. */
const mostMerged = 200_000;

const noValue = /^(|~|null|Null|NULL)$/;

/** Reports what is no valid YAML. Undefined if the rest of the file cannot be trusted then. */
export async function readYaml(given: string, problems: Problems): Promise<Tree | undefined> {
  // Not loaded with every command.
  const yaml = await import('yaml');
  const lineCounter = new yaml.LineCounter();
  // Other schemas would read 9.10 as 9.1, round large numbers, and take `no` for a boolean.
  const options = { schema: 'failsafe', uniqueKeys: false, prettyErrors: false, lineCounter } as const;
  const text = given.replace(/^\uFEFF/, '').replaceAll(/\r\n?/g, '\n');
  const documents = yaml.parseAllDocuments(text, options);
  const lineAt = (offset = 0): number => Math.max(1, lineCounter.linePos(offset).line);
  const faults = documents.flatMap(({ errors }) => errors);
  for (const { pos, message } of faults)
    problems.add(
      { line: lineAt(pos[0]), path: '' },
      'not valid YAML',
      problems.isSecret ? 'put quotes around a value with special characters' : message,
    );
  if (faults.length > 0) return undefined;
  const [first = null, ...others] = documents.flatMap(({ contents }) =>
    contents === null || (yaml.isScalar(contents) && contents.value === '') ? [] : [contents],
  );
  for (const other of others)
    problems.add(
      { line: lineAt(other.range[0]), path: '' },
      'in a second document',
      'remove the --- before it',
    );
  const reader = new TreeReader(yaml, lineAt, problems);
  const tree = reader.read(first);
  return reader.isSound ? tree : undefined;
}

class TreeReader {
  isSound = true;
  readonly #yaml: typeof Yaml;
  readonly #lineAt: (offset?: number) => number;
  readonly #problems: Problems;
  /** An anchor is known only after its value, so no value can contain itself. */
  readonly #anchors = new Map<string, Tree>();
  #merged = 0;

  constructor(yaml: typeof Yaml, lineAt: (offset?: number) => number, problems: Problems) {
    this.#yaml = yaml;
    this.#lineAt = lineAt;
    this.#problems = problems;
  }

  read(node: unknown): Tree {
    if (!this.#yaml.isNode(node)) return null;
    if (this.#yaml.isAlias(node)) {
      const known = this.#anchors.get(node.source);
      return known === undefined
        ? this.#refuse(
            node,
            'an unknown alias',
            'define its anchor above it, or put quotes around a text with *',
          )
        : known;
    }
    if (node.tag !== undefined && !/^tag:yaml\.org,2002:(str|int|float|bool|map|seq)$/.test(node.tag))
      this.#refuse(node, 'tagged', 'tags have no meaning here; put quotes around a text with !');
    const tree = this.#valueOf(node);
    if (node.anchor !== undefined) this.#anchors.set(node.anchor, tree);
    return tree;
  }

  #valueOf(node: Yaml.Scalar | Yaml.YAMLMap | Yaml.YAMLSeq): Tree {
    if (this.#yaml.isMap(node)) return this.#entriesOf(node);
    if (this.#yaml.isSeq(node)) return node.items.map((item) => this.read(item));
    const text = node.source ?? '';
    if (text.includes('\uFFFD')) this.#refuse(node, 'in an unknown encoding', 'save the file as UTF-8');
    return node.type === 'PLAIN' && noValue.test(text) ? null : text;
  }

  #entriesOf(map: Yaml.YAMLMap): Entries {
    const entries = new Map<string, { readonly line: number; readonly value: Tree }>();
    const merged: Entries[] = [];
    for (const pair of map.items) {
      const node = this.#yaml.isNode(pair.key) ? pair.key : map;
      const line = this.#lineAt(node.range?.[0]);
      const [key, value] = [this.read(pair.key), this.read(pair.value)];
      if (this.#yaml.isScalar(node) && node.type === 'PLAIN' && key === '<<') {
        merged.push(...this.#mergedBy(node, value));
      } else if (typeof key === 'string') {
        const earlier = entries.get(key);
        if (earlier === undefined) entries.set(key, { line, value });
        else
          this.#problems.add(
            { line, path: this.#problems.isSecret ? '' : key },
            'repeated',
            `line ${String(earlier.line)} has it already`,
          );
      } else {
        this.#refuse(node, 'without a name', 'a key must be a text');
      }
    }
    for (const [key, entry] of merged.flatMap((one) => [...one]))
      if (!entries.has(key)) entries.set(key, entry);
    return entries;
  }

  #mergedBy(node: Yaml.Node, value: Tree): readonly Entries[] {
    const all: readonly Tree[] = Array.isArray(value) ? value : [value];
    const mappings = all.filter((one) => isEntries(one));
    if (mappings.length < all.length) this.#refuse(node, 'no merge', '<< needs the alias of a mapping');
    this.#merged += mappings.reduce((sum, { size }) => sum + size, 0);
    if (this.#merged <= mostMerged) return mappings;
    if (this.isSound) this.#refuse(node, 'one merge too many', `a file can merge ${String(mostMerged)} keys`);
    return [];
  }

  #refuse(node: Yaml.Node, what: string, rule: string): null {
    this.#problems.add({ line: this.#lineAt(node.range?.[0]), path: '' }, what, rule);
    this.isSound = false;
    return null;
  }
}

/** What can be written. Maps keep their order, also with keys that are numbers. */
export type Written =
  string | number | boolean | readonly Written[] | ReadonlyMap<string, Written | undefined>;

export async function writeYaml(value: Written, heading: string): Promise<string> {
  const { Document, visit } = await import('yaml');
  const asText = (_key: unknown, one: unknown): unknown =>
    typeof one === 'number' || typeof one === 'boolean' ? String(one) : one;
  const document = new Document(value, asText, { schema: 'failsafe', aliasDuplicateObjects: false });
  visit(document, {
    Scalar(_key, node) {
      if (noValue.test(String(node.value)) || node.value === '<<') node.type = 'QUOTE_DOUBLE';
    },
    Seq(_key, node) {
      node.flow = true;
    },
  });
  document.commentBefore = ` ${heading}`;
  return document.toString({ lineWidth: 0, flowCollectionPadding: false });
}
