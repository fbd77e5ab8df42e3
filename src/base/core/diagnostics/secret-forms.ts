import { valuesMember } from '../user-values.ts';

/** Takes the place of everything that an archive of diagnostics leaves out. */
export const leftOut = '[removed]';

/** Names of settings and members whose values may be secrets. */
export const secretName =
  /passw|passphrase|_pass$|pwd|secret|token|credential|sealed|verifier|webhook|(?:access|private|api)_?key/i;

/**
 * In order. A quoted secret can contain any character, so the rest of its text is removed. Repetitions have limits, so that a long
 * line takes no quadratic time.
 */
const forms: readonly (readonly [RegExp, string])[] = [
  [/-----BEGIN [A-Z ]{0,40}PRIVATE KEY-----[\s\S]*/, leftOut],
  [/\b(IDENTIFIED\s+(?:WITH\s+\S{1,80}\s+)?(?:BY|AS))\b[\s\S]*/i, `$1 ${leftOut}`],
  [/(passw(?:or)?d\s{0,20}=?\s{0,20})(?:E|U&)?['$][\s\S]*/i, `$1${leftOut}`],
  [/(passw(?:or)?d\s{1,20})"[\s\S]*/i, `$1${leftOut}`],
  [
    /((?:passw(?:or)?d|passphrase|pwd|secret|token|(?:access|secret|private|api)_?key|credential|signature)["']?\s?[=:]\s?)(?!YES\)|NO\)|\s|\[removed])(?:["'][\s\S]*|[^\s&]+)/gi,
    `$1${leftOut}`,
  ],
  [/(:\/\/)\S{0,500}@/g, `$1${leftOut}@`],
  // The path of a webhook is its key.
  [/\b(https?:\/\/[^\s/]{1,300}\/)(?!api\/v1\/|v1\/|doc\/|console)[^\s"')]+/gi, `$1${leftOut}`],
  [/\b(Bearer|Basic) [\w.~+/=-]{16,}/g, `$1 ${leftOut}`],
  [
    /\b(?:kluster_[\w-]{43}(?![\w-])|kluster-(?:machine-|[a-z]{1,20}[-.\d]{1,5}eyJ)\S{20,}|whsec_\S+|SCRAM-SHA-256\$\S+|A[KS]IA[A-Z\d]{16})/g,
    leftOut,
  ],
  // How MySQL and PostgreSQL quote values of rows in errors, which Kluster passes on.
  [
    /\b(Duplicate entry|value:?|near|column \S{1,80}:|for (?:type|enum) [\w .]{1,80}:) (['"])(?:[\s\S]*\2|[\s\S]*)/,
    `$1 ${leftOut}`,
  ],
  [/\)=\([\s\S]*\)|(?<=Failing row contains )[\s\S]*/, leftOut],
];

/** Removes what has the form of a secret, or of a value of a row, from one message. */
export const withoutSecretForms = (text: string): string =>
  forms.reduce((rest, [form, replacement]) => rest.replace(form, replacement), text);

/** JSON without such forms, and without the texts of members that have the name of a secret. */
export function jsonWithoutSecrets(value: unknown, clean = withoutSecretForms, indent = 0): string {
  const shown = (name: string, member: unknown): unknown => {
    if (name === valuesMember) return undefined;
    if (typeof member !== 'string') return member;
    return secretName.test(name) ? leftOut : clean(member);
  };
  return JSON.stringify(value, shown, indent);
}
