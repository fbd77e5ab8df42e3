import type { References } from './reference-rules.ts';

/** The text of each source file and header, by its path below the root. */
export type Sources = ReadonlyMap<string, string>;

const withoutComments = (text: string): string => text.replaceAll(/"(?:\\.|[^"\\\n])*"|\/\*.*?\*\//gs, '');

/**
 * For each source file the other source files whose functions it uses. The includes do not tell this, because a header
 * can declare the functions of several files. The formatter puts the name of a definition at the start of a line.
 */
export function calls(sources: Sources): References {
  const code = [...sources].filter(([file]) => file.endsWith('.c'));
  const homes = new Map(
    code.flatMap(([file, text]) =>
      [...text.matchAll(/^(?!static|extern)\w.*\n(kluster_\w+)\(/gm)].map(([, name]) => [name, file]),
    ),
  );
  return new Map(
    code.map(([file, text]) => {
      const used = (withoutComments(text).match(/\bkluster_\w+/g) ?? []).flatMap(
        (name) => homes.get(name) ?? [],
      );
      return [file, [...new Set(used)].filter((other) => other !== file)];
    }),
  );
}

/** The references between the modules of one folder. A module is a source file with the header of the same name. */
export function modulesIn(folder: string, references: References): References {
  const modulesOf = (files: readonly string[]): readonly string[] =>
    files.filter((file) => file.startsWith(`${folder}/`)).map((file) => file.replace(/\.[ch]$/, ''));
  const modules = new Map<string, readonly string[]>();
  for (const [file, targets] of references) {
    for (const own of modulesOf([file]))
      modules.set(own, [...(modules.get(own) ?? []), ...modulesOf(targets)]);
  }
  return modules;
}

/** Something that only some files may contain. */
export interface Reserved {
  readonly pattern: RegExp;
  readonly files: readonly string[];
  readonly advice: string;
}

export function misplaced(sources: Sources, rules: readonly Reserved[]): readonly string[] {
  return [...sources].flatMap(([file, text]) =>
    rules.flatMap(({ pattern, files, advice }) => {
      const found = files.includes(file) ? null : pattern.exec(withoutComments(text));
      return found === null ? [] : [`${file} contains "${found[0]}": ${advice}`];
    }),
  );
}
